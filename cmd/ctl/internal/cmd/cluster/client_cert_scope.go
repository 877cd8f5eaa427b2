package cluster

import (
	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/scope"
)

const scopeHelp = `With --read-kind and --write-kind, the certificate can use the resources of these kinds, and sees nothing else.
KIND/PREFIX limits it to the names that begin with PREFIX. An election needs --write-kind leader/NAME. A certificate that
can write any kind can also keep sessions, which it shares only with certificates of the same name.

With --stack, the certificate can read what --read-only allows, and the logs of that stack. In the stack's services, it
can change the tag or digest of the image and the number of replicas, restart, promote and roll back. An admin must make
the first deployment, and every other change. A new image gets the secrets and mounts of its service.

Neither --read-only nor --stack shows the values of variables, commands and their arguments, the options of mounts and
log drivers, or Compose files, except in the certificate's own stacks. --allow env shows them everywhere, and
--allow logs the logs of all services.`

const (
	maxReplicasFlag    = "max-replicas"
	defaultMaxReplicas = 10
)

// scopeFlags are the flags that give a certificate a scope.
type scopeFlags struct {
	read, written, stacks []string
	allowed               []string
	maxReplicas           uint64
	flags                 *pflag.FlagSet
}

func (f *scopeFlags) addFlags(fs *pflag.FlagSet) {
	f.flags = fs
	// With StringArray, an empty value is an error. StringSlice would drop it, and an unset variable would make an admin's certificate.
	fs.StringArrayVar(&f.read, "read-kind", nil, "allow reading the resources of `KIND[/PREFIX]` (can be repeated)")
	fs.StringArrayVar(&f.written, "write-kind", nil, "allow reading and writing the resources of `KIND[/PREFIX]` (can be repeated)")
	fs.StringArrayVar(&f.stacks, "stack", nil, "allow deploying new images to the stack `NAME` (can be repeated)")
	fs.StringArrayVar(&f.allowed, "allow", nil,
		"with --read-only or --stack, also allow reading `WHAT` in all services: env, logs or env,logs")
	fs.Uint64Var(&f.maxReplicas, maxReplicasFlag, defaultMaxReplicas, "with --stack, allow scaling each service up to `N` replicas")
}

// scope returns the scope that the flags ask for, or nil if they ask for none.
func (f *scopeFlags) scope(readOnly bool) (*api.ClientScope, error) {
	grants, err := scope.ParseGrants(f.allowed)
	if err != nil {
		return nil, cli.Usagef("--allow: %v", err)
	}

	s := &api.ClientScope{Stacks: f.stacks, Allow: grants}
	for _, text := range f.read {
		s.Kinds = append(s.Kinds, scope.ParseKind(text, false))
	}
	for _, text := range f.written {
		s.Kinds = append(s.Kinds, scope.ParseKind(text, true))
	}

	hasStacks := len(s.Stacks) > 0
	isLimited := hasStacks || len(s.Kinds) > 0
	switch {
	case !hasStacks && f.flags.Changed(maxReplicasFlag):
		return nil, cli.Usagef("--%s requires --stack", maxReplicasFlag)
	case grants != nil && !hasStacks && !readOnly:
		return nil, cli.Usagef("--allow requires --read-only or --stack")
	case !isLimited && grants == nil:
		return nil, nil //nolint:nilnil // no scope is the usual case
	case isLimited && readOnly:
		return nil, cli.Usagef("--read-only cannot be used together with --read-kind, --write-kind or --stack")
	case hasStacks:
		s.MaxReplicas = f.maxReplicas
	}
	if err := scope.Check(s); err != nil {
		return nil, &cli.UsageError{Msg: err.Error(), Hint: errkind.Hint(err)}
	}
	return s, nil
}

// scopeJSON is a scope, as -o json prints it.
type scopeJSON struct {
	Kinds       []kindJSON `json:"kinds,omitempty"`
	Stacks      []string   `json:"stacks,omitempty"`
	MaxReplicas *uint64    `json:"maxReplicas,omitempty"`
	AllowEnv    bool       `json:"allowEnv,omitempty"`
	AllowLogs   bool       `json:"allowLogs,omitempty"`

	text string
}

type kindJSON struct {
	Kind       string `json:"kind"`
	NamePrefix string `json:"namePrefix,omitempty"`
	Write      bool   `json:"write"`
}

func newScopeJSON(s *api.ClientScope) *scopeJSON {
	out := &scopeJSON{Stacks: s.Stacks, AllowEnv: s.Allow.GetEnv(), AllowLogs: s.Allow.GetLogs(), text: scope.Describe(s)}
	for _, k := range s.Kinds {
		out.Kinds = append(out.Kinds, kindJSON{Kind: k.Kind, NamePrefix: k.NamePrefix, Write: k.Write})
	}
	if len(s.Stacks) > 0 {
		out.MaxReplicas = &s.MaxReplicas
	}
	return out
}

// String returns the scope for a table, or "" for nil.
func (s *scopeJSON) String() string {
	if s == nil {
		return ""
	}
	return s.text
}
