package openapi

// The document, and the descriptions that it is built from.

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"
)

// Operation describes what a route takes and returns.
type Operation struct {
	ID, Summary string
	Details     string // sentences that follow the summary; may be empty
	Query       []Parameter
	Lenient     bool        // the route ignores other query parameters, instead of rejecting them
	In, Out     any         // a value of the JSON body's type, or a Content; nil if there is no body
	Status      []int       // the statuses that come with Out; nil means 200
	Headers     []Parameter // of these responses
	// Event describes an administrator's request among the cluster's events, such as "drain node {node}".
	// The default is the request's method and path.
	Event string
}

// Parameter is a query parameter or a header.
type Parameter struct {
	Name        string
	Type        any // a value of its type, or an Enum. A slice means that it may be repeated
	Description string
	Required    bool
	// MayBeEmpty lets an empty value mean the default. It is wrong for a parameter that selects
	// something: a script's unset variable would select everything.
	MayBeEmpty bool
	Unlisted   []string // other values of an Enum, which the document omits
	Hidden     bool     // the route accepts it, but the document omits it
}

// Content maps a body's media types to values of their types, or to nil for plain bytes.
type Content map[string]any

// Route is an Operation with what the route table knows about it.
type Route struct {
	Operation
	Pattern string // as in http.ServeMux, with a method
	Tag     string
	Right   string // what the token must allow; "" if none is needed
	Error   any    // a value of the type of its errors
}

const errorText = "An error. Programs should match on its code."

var wildcard = regexp.MustCompile(`{(\w+)}`)

// Document returns the document for encoding/json. cookie is the name of the login cookie.
func Document(version, description, cookie string, routes []Route) any {
	s, paths := schemas{}, map[string]object{}
	for _, r := range routes {
		method, path, _ := strings.Cut(strings.NewReplacer("{$}", "", "...", "").Replace(r.Pattern), " ")
		if paths[path] == nil {
			paths[path] = object{}
		}
		paths[path][strings.ToLower(method)] = s.operation(r, path)
	}
	return object{
		"openapi": "3.1.0", "info": object{"title": "Nyala", "version": version, "description": description}, "paths": paths,
		"security": []object{{"bearer": []string{}}, {"basic": []string{}}, {"cookie": []string{}}},
		"components": object{"schemas": s, "securitySchemes": object{
			"bearer": object{"type": "http", "scheme": "bearer", "description": "A token of the cluster, or a JWT of its OIDC provider."},
			"basic":  object{"type": "http", "scheme": "basic", "description": "The token is the password, with any user name."},
			"cookie": object{"type": "apiKey", "in": "cookie", "name": cookie, "description": "Set by POST /login."},
		}},
	}
}

func (s schemas) operation(r Route, path string) object {
	parameters := []object{}
	for _, m := range wildcard.FindAllStringSubmatch(path, -1) {
		parameters = append(parameters, object{"in": "path", "name": m[1], "required": true, "schema": s.ofValue("", true)})
	}
	for _, p := range r.Query {
		if !p.Hidden {
			parameters = append(parameters, s.parameter(p, object{"in": "query", "name": p.Name}))
		}
	}
	out := object{"operationId": r.ID, "summary": r.Summary, "tags": []string{r.Tag}, "parameters": parameters, "responses": s.responses(r)}
	if r.In != nil {
		out["requestBody"] = object{"required": true, "content": s.content(r.In, true)}
	}
	if r.Right == "" {
		out["security"] = []object{}
	} else {
		out["x-right"], r.Details = r.Right, r.Details+" Right: "+r.Right+"."
	}
	if r.Details != "" {
		out["description"] = strings.TrimSpace(r.Details)
	}
	return out
}

func (s schemas) responses(r Route) object {
	failure := object{"description": errorText, "content": s.content(r.Error, false)}
	out, headers := object{"4XX": failure, "5XX": failure}, object{}
	for _, h := range r.Headers {
		headers[h.Name] = s.parameter(h, object{})
	}
	if r.Status == nil {
		r.Status = []int{http.StatusOK}
	}
	for _, status := range r.Status {
		response := object{"description": http.StatusText(status), "headers": headers}
		if content := s.content(r.Out, false); content != nil && status != http.StatusNoContent && status/100 != 3 {
			response["content"] = content
			if status >= http.StatusBadRequest { // a page for browsers, or else an error
				content[jsonType] = s.content(r.Error, false)[jsonType]
			}
		}
		out[strconv.Itoa(status)] = response
	}
	return out
}

func (s schemas) parameter(p Parameter, out object) object {
	out["schema"], out["description"], out["required"] = s.ofValue(p.Type, true), p.Description, p.Required
	return out
}

const jsonType = "application/json"

func (s schemas) content(body any, request bool) object {
	types, ok := body.(Content)
	if body == nil {
		return nil
	} else if !ok {
		types = Content{jsonType: body}
	}
	out := object{}
	for name, v := range types {
		out[name] = (object{})
		if v != nil {
			out[name] = object{"schema": s.ofValue(v, request)}
		}
	}
	return out
}
