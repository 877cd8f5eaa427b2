package containerapi

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/model/hidden"
)

func maskFor(secrets ...*api.Secret) mask {
	c, byID := &api.ContainerSpec{}, map[string]*api.Secret{}
	for i, s := range secrets {
		id := string(rune('a' + i))
		c.Secrets, byID[id] = append(c.Secrets, &api.SecretReference{SecretID: id}), s
	}
	return newMask(c, func(id string) *api.Secret { return byID[id] })
}

func secretWith(data string) *api.Secret {
	return &api.Secret{Spec: api.SecretSpec{Data: []byte(data)}}
}

func TestMask(t *testing.T) {
	const withheld = "* (the output may contain the secret a, whose value the managers do not have)"
	for name, c := range map[string]struct {
		mask         mask
		output, want string // * stands for the mark
	}{
		"a value, twice":        {maskFor(secretWith("\uFEFFhunter2\r\n")), "-p hunter2: hunter2 is wrong", "-p *: * is wrong"},
		"a short value":         {maskFor(secretWith("42")), "pin 42", "pin *"},
		"in a URL":              {maskFor(secretWith("a@b c")), "db://u:a%40b+c@h", "db://u:*@h"},
		"quoted":                {maskFor(secretWith(`a"b`)), `got "a\"b"`, `got "*"`},
		"one line of a file":    {maskFor(secretWith("{\n token: abc\n}")), "{bad line token: abc}", "{bad line *}"},
		"not UTF-8":             {maskFor(secretWith("abc\xffdef")), "key abc\uFFFDdef", "key *"},
		"overlapping secrets":   {maskFor(secretWith("abcd"), secretWith("cdef")), "abcdef!", "*!"},
		"cut by the engine":     {maskFor(secretWith("hunter2")), "-p hunte...", "-p *..."},
		"a secret of spaces":    {maskFor(secretWith(" \n")), "no route", "no route"},
		"a removed secret":      {maskFor(nil), "hunter2", withheld},
		"a secret of a driver":  {maskFor(&api.Secret{Spec: api.SecretSpec{Driver: &api.Driver{}}}), "hunter2", withheld},
		"no output to withhold": {maskFor(nil), "", ""},
	} {
		if got := c.mask.apply(c.output); got != strings.ReplaceAll(c.want, "*", hidden.Mark) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestInspectionMasksHealthChecks(t *testing.T) {
	const described = `{"Config":{"Env":null},` +
		`"State":{"Health":{"FailingStreak":1,"Log":[{"ExitCode":1,"Output":"bad hunter2"},null]},"Pid":7}}`
	got, err := withoutSecretValues([]byte(described), &api.ContainerSpec{}, maskFor(secretWith("hunter2")))
	if want := strings.ReplaceAll(described, "hunter2", hidden.Mark); err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}
