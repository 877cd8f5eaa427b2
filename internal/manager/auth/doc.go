// Package auth is the group that decides which certificates and keys the cluster issues, and what the scope of a certificate allows. Which
// role may call a method is left to server/access, and the renewal of a manager's own certificate to member/identity.
package auth
