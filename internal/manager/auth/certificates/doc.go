// Package certificates holds the rules of the cluster's CA: signing, blocking and revoking certificates, and rotating the root.
//
// Package ca does the cryptography. The functions here decide from the cluster object, and those with a transaction change it.
package certificates
