package ca

import (
	"bytes"
	"crypto/x509"
	"errors"
	"slices"
)

// Newest returns the first n certificates of a PEM that has the newest first, such as Root.Cross.
func Newest(certificates []byte, n int) []byte {
	const end = "-----END " + pemCertificate + "-----\n"
	all := bytes.SplitAfter(certificates, []byte(end))
	return bytes.Join(all[:min(n, len(all))], nil)
}

// HasPublicKey reports whether a public key, in DER, is that of a root.
func HasPublicKey(root, publicKey []byte) bool {
	all, err := parse(root)
	return err == nil && bytes.Equal(all[0].RawSubjectPublicKeyInfo, publicKey)
}

// CheckDescent fails unless root has the key of a trusted root, or has replaced one. lineage has the proof: each root signed by the one
// before it, the newest first.
func CheckDescent(root, lineage, trusted []byte) error {
	roots, err := parse(root)
	if err != nil {
		return err
	}
	anchors, err := parse(trusted)
	if err != nil {
		return err
	}
	var links []*x509.Certificate
	if len(lineage) > 0 {
		if links, err = parse(lineage); err != nil {
			return err
		}
	}
	sameKey := func(a, b *x509.Certificate) bool {
		return bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
	}
	var reached *x509.Certificate // the newest root that is proven so far
	for _, link := range slices.Backward(links) {
		signs := func(parent *x509.Certificate) bool { return parent != nil && link.CheckSignatureFrom(parent) == nil }
		if link.IsCA && (signs(reached) || slices.ContainsFunc(anchors, signs)) { // nodes have certificates of these roots, too
			reached = link
		}
	}
	isRoot := func(c *x509.Certificate) bool { return c != nil && sameKey(c, roots[0]) }
	if len(roots) > 1 || !isRoot(reached) && !slices.ContainsFunc(anchors, isRoot) {
		return errors.New("the root CA is not a successor of a trusted root CA")
	}
	return nil
}
