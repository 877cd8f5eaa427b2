package main

import (
	"cmp"
	"context"

	"github.com/docker/go-plugins-helpers/secrets"
)

// provider is a secret provider whose answers depend on the labels of the secret.
type provider struct{ dir shared }

// Get logs the request at once, and then answers as these labels say:
//
//	value=TEXT    the value; without this label, it is the secret's name
//	unique=true   a space and the task's name follow the value, which must not be reused
//	fail=TEXT     fail with these words
//	wait=FILE     first wait until the shared directory has this file
func (p provider) Get(r secrets.Request) secrets.Response {
	labels := r.SecretLabels
	err := p.dir.log("secret " + r.SecretName + " " + r.TaskName)
	if file := labels["wait"]; err == nil && file != "" {
		err = await(context.Background(), func() bool { return p.dir.has(file) })
	}
	value := cmp.Or(labels["value"], r.SecretName)
	switch {
	case err != nil:
		return secrets.Response{Err: err.Error()}
	case labels["fail"] != "":
		return secrets.Response{Err: labels["fail"]}
	case labels["unique"] == "true":
		return secrets.Response{Value: []byte(value + " " + r.TaskName), DoNotReuse: true}
	}
	return secrets.Response{Value: []byte(value)}
}
