package ca

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
)

// signedPrefix keeps what Sign signs apart from certificates.
const signedPrefix = "holdfast statement\x00"

// Sign signs a statement with the root's key.
func (r *Root) Sign(statement []byte) ([]byte, error) {
	_, key, err := r.signer()
	if err != nil {
		return nil, err
	}
	return crypto.SignMessage(key, rand.Reader, append([]byte(signedPrefix), statement...), crypto.SHA256)
}

// CheckSigned fails unless a root has signed a statement.
func CheckSigned(root, statement, signature []byte) error {
	all, err := parse(root)
	if err != nil {
		return err
	}
	algorithm := x509.ECDSAWithSHA256
	if all[0].PublicKeyAlgorithm == x509.RSA {
		algorithm = x509.SHA256WithRSA
	}
	return all[0].CheckSignature(algorithm, append([]byte(signedPrefix), statement...), signature)
}
