package compose

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"

	"holdfast/internal/host/textfile"
)

// sources has the Compose files as the user wrote them, with the files that they include or extend. compose-go keeps neither the
// lines nor the spelling of values, which warnings and errors need.
type sources struct {
	details  types.ConfigDetails
	report   *report
	files    []types.ConfigFile    // all files, including those that are not well-formed
	merged   []document            // the given and the included files; later ones take precedence
	bases    map[string][]document // by path, the files that services extend
	included map[string]bool       // by path
	links    []link
	envFiles []string // the env files of include, which may not exist
}

// document is one YAML document of a file.
type document struct {
	position
	dir string // Relative paths in the document start here.
}

// link is a value in include or extends that names another file.
type link struct {
	position
	target string
}

// readSources parses the files and checks their bounds. It leaves all other faults to compose-go.
func readSources(d types.ConfigDetails, rep *report) (*sources, error) {
	s := &sources{details: d, report: rep, bases: map[string][]document{}, included: map[string]bool{}}
	for _, f := range d.ConfigFiles {
		if err := s.add(f, d.WorkingDir, false); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// add adds a file and the files that it names. Of a base, only the services that others extend become part of the stack.
func (s *sources) add(f types.ConfigFile, dir string, base bool) error {
	s.files = append(s.files, f)
	for decoder := yaml.NewDecoder(bytes.NewReader(f.Content)); ; {
		var parsed yaml.Node
		if wellFormed := decoder.Decode(&parsed) == nil; !wellFormed || len(parsed.Content) == 0 {
			return nil
		}
		root := parsed.Content[0]
		if err := checkBounds(f.Filename, root); err != nil {
			return err
		}
		doc := document{position{file: f.Filename, line: root.Line, node: root}, dir}
		if base {
			s.bases[f.Filename] = append(s.bases[f.Filename], doc)
		} else {
			if err := s.addIncluded(doc); err != nil {
				return err
			}
			s.merged = append(s.merged, doc)
		}
		if err := s.addBases(doc); err != nil {
			return err
		}
	}
}

func (s *sources) addIncluded(doc document) error {
	for _, entry := range doc.child("include").items() {
		paths, dir := entry, ""
		if entry.node.Kind == yaml.MappingNode {
			paths = entry.child("path")
		}
		if given := entry.child("project_directory"); given.exists() {
			dir = under(doc.dir, s.text(given))
		}
		envFiles := entry.child("env_file").items()
		for _, envFile := range envFiles {
			s.envFiles = append(s.envFiles, s.link(doc, envFile))
		}
		for _, path := range paths.items() {
			name := s.link(doc, path)
			if dir == "" {
				dir = filepath.Dir(name)
			}
			if s.included[name] {
				continue
			}
			s.included[name] = true
			if err := s.read(name, dir, false); err != nil {
				return err
			}
		}
		if len(envFiles) == 0 && dir != "" {
			s.envFiles = append(s.envFiles, filepath.Join(dir, ".env"))
		}
	}
	return nil
}

func (s *sources) addBases(doc document) error {
	for _, service := range doc.child("services").children() {
		file := service.child("extends").child("file")
		if !file.exists() {
			continue
		}
		name := s.link(doc, file)
		if _, seen := s.bases[name]; seen {
			continue
		}
		s.bases[name] = nil
		if err := s.read(name, filepath.Dir(name), true); err != nil {
			return err
		}
	}
	return nil
}

// link records that a value names a file, and returns the path of that file.
func (s *sources) link(doc document, p position) string {
	target := under(doc.dir, s.text(p))
	s.links = append(s.links, link{p, target})
	return target
}

func (s *sources) read(name, dir string, base bool) error {
	if !isRegular(name) {
		return nil
	}
	content, err := textfile.Raw(name)
	if err != nil {
		return err
	}
	warnings, err := checkLinkedJSON(name, content)
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		s.report.warn(warning)
	}
	return s.add(types.ConfigFile{Filename: name, Content: content}, dir, base)
}

// isRegular reports whether a file can be read in addition to compose-go reading it. A pipe can be read only once.
func isRegular(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// text returns a value with its variables replaced, or as it is written if that fails.
func (s *sources) text(p position) string {
	text, err := (&substitution{report: &report{}}).substitute(p.node.Value, s.details.LookupEnv)
	if err != nil {
		return p.node.Value
	}
	return text
}

// all returns the documents of all files.
func (s *sources) all() []document {
	all := slices.Clone(s.merged)
	for _, name := range sortedKeys(s.bases) {
		all = append(all, s.bases[name]...)
	}
	return all
}

// documentsOf returns the documents of a given or included file.
func (s *sources) documentsOf(file string) []document {
	return slices.DeleteFunc(slices.Clone(s.merged), func(d document) bool { return d.file != file })
}

// definitions returns the definitions of a service or another object in some documents, with those of the services that it
// extends. Later ones take precedence.
func (s *sources) definitions(docs []document, section, name string) (found []position) {
	type visited struct {
		root *yaml.Node
		name string
	}
	seen := map[visited]bool{} // Services may extend each other in a cycle.
	var visit func(docs []document, name string)
	visit = func(docs []document, name string) {
		for _, doc := range docs {
			own := doc.child(section).child(name)
			if !own.exists() || seen[visited{doc.node, name}] {
				continue
			}
			seen[visited{doc.node, name}] = true
			if extends := own.child("extends"); extends.exists() {
				visit(s.baseOf(doc, extends))
			}
			found = append(found, own)
		}
	}
	visit(docs, name)
	return found
}

// baseOf returns the service that a value of extends names, and the documents that may define that service.
func (s *sources) baseOf(doc document, extends position) ([]document, string) {
	name := s.text(extends)
	if extends.node.Kind == yaml.MappingNode {
		name = s.text(extends.child("service"))
	}
	if file := extends.child("file"); file.exists() {
		return s.bases[under(doc.dir, s.text(file))], name
	}
	if doc.child("services").child(name).exists() {
		return []document{doc}, name
	}
	return s.merged, name // The service is in an included file.
}

// first returns the first value in the keys k of any file that matches. If k is nil, it searches all keys.
func (s *sources) first(k keys, matches func(position) bool) (position, bool) {
	for _, doc := range s.all() {
		if found, ok := (search{matches, map[searched]bool{}}).in(doc.position, k); ok {
			return found, true
		}
	}
	return position{}, false
}
