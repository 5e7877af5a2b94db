package icebergcatalog

// Signed calls of AWS Glue's JSON API.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/signer"

	"nyala/configs"
	"nyala/connector/export/place"
)

const (
	glueCallTimeout      = 10 * time.Second // so that all attempts fit into one registration
	glueResponseBytesMax = 16 << 20
)

type glueClient struct {
	http     *http.Client
	endpoint string
	region   string
	keys     credentials.Value
}

// newGlueClient completes the settings from the destination and the environment. Its credentials are
// meant for one registration, so it never renews them.
func newGlueClient(to configs.Glue, access place.Options) (*glueClient, error) {
	region, endpoint, err := locateGlue(to, access)
	if err != nil {
		return nil, err
	}
	keys, err := place.AccessKeys(access).GetWithContext(nil)
	if err != nil {
		return nil, err
	}

	client := newHTTPClient(access.Dial)
	client.Timeout = glueCallTimeout
	return &glueClient{endpoint: endpoint, region: region, keys: keys, http: client}, nil
}

var regionPattern = regexp.MustCompile(`^[a-z0-9-]+$`)

func locateGlue(to configs.Glue, access place.Options) (region, endpoint string, _ error) {
	env := func(name string) string {
		value, _ := access.Env(name)
		return strings.TrimSpace(value)
	}

	// The region becomes a part of the host's name.
	region = cmp.Or(to.Region, access.S3.Region, env("AWS_REGION"), env("AWS_DEFAULT_REGION"))
	if !regionPattern.MatchString(region) {
		return "", "", fmt.Errorf("got the region %q, want one such as eu-west-1: set region in catalog.glue, or AWS_REGION", region)
	}
	domain := "amazonaws.com"
	if strings.HasPrefix(region, "cn-") {
		domain = "amazonaws.com.cn"
	} else if strings.HasPrefix(region, "eusc-") {
		domain = "amazonaws.eu"
	}

	u, err := configs.ParseEndpoint(cmp.Or(to.Endpoint, env("AWS_ENDPOINT_URL_GLUE"), env("AWS_ENDPOINT_URL"), "glue."+region+"."+domain))
	if err != nil {
		return "", "", errors.New("AWS_ENDPOINT_URL_GLUE or AWS_ENDPOINT_URL is not an address such as " +
			"https://glue.eu-west-1.amazonaws.com: correct it, or set endpoint in catalog.glue")
	}
	return region, u.String(), nil
}

// call sends one request, and decodes the response into out. It does not retry, because a request
// without a response may have been applied, which only the caller can find out.
func (g *glueClient) call(ctx context.Context, action string, in map[string]any, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, g.endpoint+"/", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-amz-json-1.1")
	req.Header.Set("X-Amz-Target", "AWSGlue."+action)
	req.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(body))) // the signer takes the hash from there
	req = signer.SignV4WithServiceType(*req, g.keys.AccessKeyID, g.keys.SecretAccessKey, g.keys.SessionToken, g.region, "glue")

	res, err := g.http.Do(req)
	if err == nil {
		defer res.Body.Close()
		body, err = io.ReadAll(io.LimitReader(res.Body, glueResponseBytesMax))
	}
	if err != nil {
		return &glueError{action: action, message: err.Error()}
	}

	if res.StatusCode != http.StatusOK {
		return g.errorOf(action, res, body)
	}
	if out != nil && json.Unmarshal(body, out) != nil {
		return g.notGlue(action)
	}
	return nil
}

func (g *glueClient) notGlue(action string) error {
	return fmt.Errorf("%s: the response of %s is not that of Glue: check the endpoint", action, g.endpoint)
}

// errorOf decodes a response that reports a failure.
func (g *glueClient) errorOf(action string, res *http.Response, body []byte) *glueError {
	var reported struct {
		Type    string `json:"__type"`
		Message string
	}
	_ = json.Unmarshal(body, &reported) // a proxy or another service sends no JSON

	// The code may be written as NAMESPACE#CODE:URL.
	code, _, _ := strings.Cut(cmp.Or(res.Header.Get("X-Amzn-Errortype"), reported.Type), ":")
	code = code[strings.LastIndex(code, "#")+1:]

	// The message about a wrong signature quotes the request, which has the session token.
	message := cmp.Or(reported.Message, "no message from "+g.endpoint)
	if g.keys.SessionToken != "" {
		message = strings.ReplaceAll(message, g.keys.SessionToken, "[token]")
	}
	return &glueError{action: action, status: res.StatusCode, code: code, message: strings.Join(strings.Fields(message), " ")}
}

// glueError is a call that has failed.
type glueError struct {
	action  string
	status  int    // 0 if there was no response
	code    string // "" if the response is not from Glue
	message string
}

// The codes on which a registration branches.
const (
	glueNotFound = "EntityNotFoundException"
	glueExists   = "AlreadyExistsException"
)

// glueRemedies maps the codes of errors to what the operator can do.
var glueRemedies = map[string]string{
	"":                                     "check the endpoint and the network",
	"AccessDeniedException":                "allow that action for the destination's credentials, in IAM and in Lake Formation",
	"UnrecognizedClientException":          "check the access key, its session token and the region",
	"InvalidSignatureException":            "check the secret key, the region and this machine's clock",
	"ExpiredTokenException":                "renew the credentials",
	"GlueEncryptionException":              "let the credentials use the KMS key of the Data Catalog",
	"ResourceNumberLimitExceededException": "delete unused tables or table versions in Glue, or have the quota raised",
	"ConcurrentModificationException":      "stop the program that keeps changing the table",
	"ThrottlingException":                  "export less often, or have Glue's rate limit raised",
}

// Error implements error.
func (e *glueError) Error() string {
	text := fmt.Sprintf("%s: %.400s", e.action, e.message)
	if e.status != 0 {
		text = fmt.Sprintf("%s answers %.60s (%.400s)", e.action, cmp.Or(e.code, fmt.Sprint(e.status)), e.message)
	}
	if remedy := glueRemedies[e.code]; remedy != "" {
		text += ": " + remedy
	}
	return text
}

// isTemporary reports whether another attempt, which reads the table again, may succeed.
func (e *glueError) isTemporary() bool {
	switch e.code {
	case "ConcurrentModificationException", glueExists, glueNotFound: // the table has changed since it was read
		return true
	case "ThrottlingException", "OperationTimeoutException", "InternalServiceException", "ResourceNotReadyException":
		return true
	}
	return e.status == 0 || e.status == http.StatusTooManyRequests || e.status >= http.StatusInternalServerError
}

func hasGlueCode(err error, code string) bool {
	e, ok := errors.AsType[*glueError](err)
	return ok && e.code == code
}
