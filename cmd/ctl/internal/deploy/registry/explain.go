package registry

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

// errSilent ends the lookups in a registry that does not answer.
type errSilent struct{}

func (errSilent) Error() string { return fmt.Sprintf("no answer within %v", patience) }

// explain returns the reason why a lookup has failed. It omits URLs and the bodies of responses, which may contain credentials.
func explain(ctx context.Context, err error) string {
	if refusal, ok := errors.AsType[*transport.Error](err); ok {
		return explainStatus(refusal.StatusCode)
	}
	if silent, ok := errors.AsType[errSilent](context.Cause(ctx)); ok {
		return silent.Error()
	}
	if ctx.Err() != nil {
		return "no answer in time; a longer --timeout may help"
	}
	if network, ok := errors.AsType[*net.OpError](err); ok {
		err = network.Err
	} else if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	line, _, _ := strings.Cut(err.Error(), "\n") // the body of an invalid token response follows the first line
	return strings.TrimSuffix(line, ":")
}

func explainStatus(code int) string {
	switch code {
	case http.StatusUnauthorized, http.StatusForbidden:
		return `access denied; check the image name, or run "docker login"`
	case http.StatusNotFound:
		return "no such image"
	}
	return strings.TrimSpace(fmt.Sprintf("HTTP status %d %s", code, http.StatusText(code)))
}
