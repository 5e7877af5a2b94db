package configs

// Parsing and printing of kafka.sasl.

import (
	"cmp"
	"slices"
	"strings"

	"nyala/configs/internal/yamldoc"
	"nyala/internal/keyfile"
)

// Kerberos holds the settings of the mechanism GSSAPI.
type Kerberos struct {
	Principal              string // NAME@REALM
	ServiceName            string // the first component of the brokers' principals
	KeytabFile, ConfigFile string // as written
	Keytab                 Secret // the content of KeytabFile
	Config                 string // the content of ConfigFile, a krb5.conf
}

var (
	saslMechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "AWS_MSK_IAM", "GSSAPI"}
	passwordKeys   = []string{"username", "password", "password_file"}
	awsKeys        = []string{"credentials_file"}
	kerberosKeys   = []string{"principal", "keytab_file", "service_name", "kerberos_config_file"}
	mechanismKeys  = slices.Concat(passwordKeys, oauthKeys, awsKeys, kerberosKeys)
)

func keysOfMechanism(mechanism string) []string {
	switch mechanism {
	case "OAUTHBEARER":
		return oauthKeys
	case "AWS_MSK_IAM":
		return awsKeys
	case "GSSAPI":
		return kerberosKeys
	}
	return passwordKeys
}

// readSASL reads kafka.sasl and the files that it names.
func (r *reader) readSASL(kafka *section) *SASL {
	n := kafka.Node("sasl")
	if n == nil {
		return nil
	}
	s := r.section(n, "kafka.sasl", kafka.Object("sasl"), kafka.At)
	mechanism := yamldoc.Required(s.Section, "mechanism", "want "+yamldoc.Enumerate(saslMechanisms, "or"), choice(saslMechanisms...))
	for _, key := range mechanismKeys { // first, because it may hide a misplaced secret from later errors
		if mechanism.OK && !slices.Contains(keysOfMechanism(mechanism.Value), key) {
			s.rejectKeys("with the mechanism "+mechanism.Value, key)
		}
	}
	a := &SASL{Mechanism: mechanism.Value}
	switch {
	case a.Mechanism == "OAUTHBEARER":
		a.OAuth = s.readOAuth(parseSASLExtension)
	case a.Mechanism == "GSSAPI":
		a.Kerberos = s.readKerberos()
	case a.Mechanism == "AWS_MSK_IAM":
		a.CredentialsFile = yamldoc.Optional(s.Section, "credentials_file", "", r.parseBesideFile).Value
		if kafka.Node("tls") == nil {
			s.warn(mechanism.At, s.Object("mechanism"),
				yamldoc.Problem{Message: "MSK accepts AWS_MSK_IAM only over TLS", Hint: "add tls: {}"})
		}
	case mechanism.OK || s.hasAny(passwordKeys):
		a.Username = yamldoc.Required(s.Section, "username", "name the user", parseText).Value
		a.Password, a.PasswordFile = s.readPassword()
	}
	return a
}

// readPassword reads password or password_file. Exactly one is required.
func (s *section) readPassword() (secret Secret, fileName string) {
	password := yamldoc.Optional(s.Section, "password", "", parseText)
	file, content, fileOK := s.readFile("password_file")
	secret = Secret(password.Value)
	switch {
	case password.Present && file.Present:
		s.Report(file.At, s.Label, yamldoc.Problem{Message: "got both password and password_file, want one of them"})
	case file.Present:
		content = strings.TrimSuffix(strings.TrimSuffix(content, "\n"), "\r")
		secret = Secret(content)
		if fileOK && content == "" {
			s.Report(file.At, s.Object("password_file"), yamldoc.Problemf("the file %q contains no password", file.Value))
		}
	case !password.Present:
		s.ReportMissing("password", "set it, or set password_file")
	}
	return secret, file.Value
}

func (s *section) readKerberos() *Kerberos {
	principal := yamldoc.Required(s.Section, "principal", "such as nyala@EXAMPLE.COM", parsePrincipal)
	keytab, content, ok := s.readFileWith("keytab_file", s.Resolver.BinaryFile)
	if !keytab.Present {
		s.ReportMissing("keytab_file", "name the file with the principal's keys")
	} else if ok && principal.OK {
		_, err := keyfile.Keytab(content, principal.Value)
		s.reportFileError("keytab_file", keytab, err, "")
	}
	fromEnv, _ := s.Resolver.Env("KRB5_CONFIG")
	config := yamldoc.Optional(s.Section, "kerberos_config_file", cmp.Or(fromEnv, defaultKerberosConfig), parseText)
	text, err := s.Resolver.File(config.Value)
	if err != nil && config.OK {
		s.Report(config.At, s.Object("kerberos_config_file"), yamldoc.Problem{Message: err.Error()})
	} else {
		_, realm, _ := strings.Cut(principal.Value, "@")
		if config.OK && principal.OK {
			_, err := keyfile.KerberosConfig(text, realm)
			s.reportFileError("kerberos_config_file", config, err, "")
		}
	}
	return &Kerberos{
		Principal: principal.Value, ServiceName: yamldoc.Optional(s.Section, "service_name", defaultKerberosService, parseText).Value,
		KeytabFile: keytab.Value, Keytab: Secret(content), ConfigFile: config.Value, Config: text,
	}
}

func parsePrincipal(v yamldoc.Value) (string, error) {
	if name, realm, _ := strings.Cut(v.Text, "@"); name == "" || realm == "" {
		return "", yamldoc.Got(v, "a name with its realm, such as nyala@EXAMPLE.COM")
	}
	return parseText(v)
}

func (a *SASL) pairs() []string {
	pairs := slices.Concat(textPairs("mechanism", a.Mechanism, "credentials_file", a.CredentialsFile),
		loginPairs(a.Username, a.Password, a.PasswordFile), a.OAuth.pairs())
	if k := a.Kerberos; k != nil {
		pairs = append(pairs, textPairs("principal", k.Principal, "keytab_file", k.KeytabFile, "service_name", k.ServiceName,
			"kerberos_config_file", k.ConfigFile)...)
	}
	return pairs
}
