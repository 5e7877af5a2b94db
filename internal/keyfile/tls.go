package keyfile

// Conversion of encrypted keys and PKCS #12 stores to plain PEM.

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

// ErrPassword means that the password is wrong or missing.
var ErrPassword = errors.New("cannot be decrypted")

// IsJKS reports whether data is in one of Java's proprietary formats, JKS and JCEKS.
func IsJKS(data string) bool {
	return strings.HasPrefix(data, "\xfe\xed\xfe\xed") || strings.HasPrefix(data, "\xce\xce\xce\xce")
}

// IsDER reports whether data starts like a binary certificate, key or PKCS #12 store.
func IsDER(data string) bool { return len(data) > 1 && data[0] == 0x30 && data[1]&0xfc == 0x80 }

// IsEncrypted reports whether PEM text contains an encrypted key.
func IsEncrypted(text string) bool { return encryptedBlock(text) != nil }

func encryptedBlock(text string) *pem.Block {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			return block
		}
	}
	return nil
}

// Decrypt returns the key in PEM text for which IsEncrypted is true.
func Decrypt(text, password string) (key string, err error) {
	defer rejectOnPanic(&err)
	block := encryptedBlock(text)
	if block.Headers["DEK-Info"] != "" {
		//lint:ignore SA1019 OpenSSL 1 writes this format. Its padding oracle does not apply to a local file.
		der, err := x509.DecryptPEMBlock(block, []byte(password))
		if err != nil {
			return "", ErrPassword
		}
		return encode(block.Type, der), nil
	}
	private, _, err := pkcs8.ParsePrivateKey(block.Bytes, []byte(password))
	switch {
	case err == nil:
		return encodeKey(private)
	//nyala:allow prose the library has no error type for it
	case password == "" || strings.Contains(err.Error(), "incorrect password"):
		return "", ErrPassword
	}
	return "", fmt.Errorf("has an unsupported encryption (%w): convert it with openssl pkcs8 -topk8 -v2 aes256 -v2prf hmacWithSHA256", err)
}

// Keystore returns the key of a PKCS #12 store, and its certificates with that of the key first.
func Keystore(data, password string) (chain, key string, err error) {
	private, first, others, err := pkcs12.DecodeChain([]byte(data), password)
	if err != nil {
		return "", "", storeError(err, "keystore with one key")
	}
	all := append([]*x509.Certificate{first}, others...)
	signer, signs := private.(crypto.Signer)
	leaf := slices.IndexFunc(all, func(c *x509.Certificate) bool { // keytool may store a CA first
		public, ok := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return ok && signs && public.Equal(signer.Public())
	})
	if leaf < 0 {
		return "", "", errors.New("has no certificate for its key")
	}
	key, err = encodeKey(private)
	return encodeCertificates(slices.Concat(all[leaf:], all[:leaf])), key, err
}

// Truststore returns the certificates of a PKCS #12 store that are marked as trusted for Java.
func Truststore(data, password string) (string, error) {
	all, err := pkcs12.DecodeTrustStore([]byte(data), password)
	if err != nil {
		return "", storeError(err, "truststore as keytool writes it")
	}
	if len(all) == 0 {
		return "", errors.New("contains no certificate")
	}
	return encodeCertificates(all), nil
}

func storeError(err error, want string) error {
	if errors.Is(err, pkcs12.ErrIncorrectPassword) || errors.Is(err, pkcs12.ErrDecryption) {
		return ErrPassword
	}
	//nyala:allow prose it shortens a library's message
	cause, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "pkcs12: "), ": asn1")
	return fmt.Errorf("is not a PKCS #12 %s (%s)", want, cause)
}

func encodeCertificates(all []*x509.Certificate) (text string) {
	for i, c := range all {
		if !slices.ContainsFunc(all[:i], c.Equal) {
			text += encode("CERTIFICATE", c.Raw)
		}
	}
	return text
}

func encodeKey(private any) (string, error) {
	der, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return "", fmt.Errorf("has an unsupported key (%w)", err)
	}
	return encode("PRIVATE KEY", der), nil
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// rejectOnPanic is deferred around parsers that panic on malformed input. Files are read again while
// a node runs, so a damaged one must not crash it.
func rejectOnPanic(err *error) {
	if recover() != nil {
		*err = errors.New("is malformed")
	}
}
