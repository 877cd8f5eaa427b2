package containerapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/secretenv"
)

// maxInspection bounds the description of a container that the manager decodes. JSON can make a spec several times as large.
const maxInspection = 8 << 20

// inspect sends the engine's description of a task's container. Variables with secrets are shown as they are in the task's spec, and
// the output of health checks has no secrets.
func (e engine) inspect(ctx context.Context, call *entry, peer *stream) error {
	request, c := e.request(ctx, http.MethodGet, e.path("json"), nil), call.task.Spec.GetContainer()
	if len(c.GetSecrets()) == 0 {
		return e.download(request, peer)
	}

	reply, err := e.do(request)
	if err != nil {
		return err
	}
	defer reply.Body.Close()

	described, err := io.ReadAll(io.LimitReader(reply.Body, maxInspection))
	if err != nil {
		return broken(err)
	}
	redacted, err := withoutSecretValues(described, c, newMask(c, call.secret))
	if err != nil { // the error of the decoder may quote a character of a value
		return errAnswer(errors.New("it is not the description of a container"))
	}

	if err := peer.begin(nil); err != nil {
		return err
	}
	return broken(peer.sendOutput(bytes.NewReader(redacted)))
}

// withoutSecretValues edits the description of a container. It keeps all other fields, including those of later engines.
func withoutSecretValues(described []byte, c *api.ContainerSpec, m mask) ([]byte, error) {
	var whole, config map[string]json.RawMessage
	var env []string
	if err := json.Unmarshal(described, &whole); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(whole["Config"], &config); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(config["Env"], &env); err != nil {
		return nil, err
	}

	stored := map[string]string{}
	for _, v := range secretenv.Of(c) {
		stored[v.Name] = c.Env[v.Index]
	}
	for i, entry := range env {
		if name, _, _ := strings.Cut(entry, "="); stored[name] != "" {
			env[i] = stored[name]
		}
	}

	var err error
	if config["Env"], err = json.Marshal(env); err != nil {
		return nil, err
	}
	if whole["Config"], err = json.Marshal(config); err != nil {
		return nil, err
	}
	if whole["State"] != nil {
		if whole["State"], err = withMaskedChecks(whole["State"], m); err != nil {
			return nil, err
		}
	}
	return json.Marshal(whole)
}

// withMaskedChecks edits the output of the health checks in the state of a container.
func withMaskedChecks(described []byte, m mask) (_ []byte, err error) {
	var state, health map[string]json.RawMessage
	var results []map[string]any
	if err := json.Unmarshal(described, &state); err != nil || state["Health"] == nil {
		return described, err
	}
	if err := json.Unmarshal(state["Health"], &health); err != nil || health["Log"] == nil {
		return described, err
	}
	if err := json.Unmarshal(health["Log"], &results); err != nil {
		return nil, err
	}

	for _, result := range results {
		if output, ok := result["Output"].(string); ok {
			result["Output"] = m.apply(output)
		}
	}

	if health["Log"], err = json.Marshal(results); err != nil {
		return nil, err
	}
	if state["Health"], err = json.Marshal(health); err != nil {
		return nil, err
	}
	return json.Marshal(state)
}
