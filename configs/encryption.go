package configs

// Server-side encryption of the objects that exports and backups write.

import (
	"errors"
	"fmt"

	"nyala/configs/internal/yamldoc"
)

// The values of S3.Encryption, as in the header x-amz-server-side-encryption.
const (
	EncryptionS3  = "AES256"
	EncryptionKMS = "aws:kms"
)

// CheckEncryption validates Encryption and KMSKey.
func (s S3) CheckEncryption() error {
	if s.Encryption != "" && s.Encryption != EncryptionS3 && s.Encryption != EncryptionKMS {
		return fmt.Errorf("got %q, want %s or %s", s.Encryption, EncryptionS3, EncryptionKMS)
	}
	if s.KMSKey != "" && s.Encryption != EncryptionKMS {
		return errors.New("want " + EncryptionKMS + ", because a KMS key is set")
	}
	return nil
}

// withEncryption adds a section's encryption settings to s3.
func (s *section) withEncryption(s3 S3) S3 {
	kind, key := yamldoc.Optional(s.Section, "encryption", "", parseText), yamldoc.Optional(s.Section, "kms_key", "", parseText)
	s3.Encryption, s3.KMSKey = kind.Value, key.Value
	if !kind.Present {
		kind.At = key.At
	}
	if err := s3.CheckEncryption(); err != nil {
		s.Report(kind.At, s.Object("encryption"), yamldoc.Problem{Message: err.Error()})
	}
	return s3
}
