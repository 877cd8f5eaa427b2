package main

import (
	"fmt"
	"go/constant"
	"go/types"
	"maps"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
)

// declarations returns what a module exposes as Go source without function bodies: one file for each package, sorted by name.
func declarations(m *module) *txtar.Archive {
	exposed := exposedObjects(m)
	archive := &txtar.Archive{Comment: []byte("Released Go names, recorded by tools/apicheck. See docs/contribute/compatibility.md.\n")}
	for _, path := range slices.Sorted(maps.Keys(m.own)) {
		p := &printer{pkg: m.types[path], imports: map[string]string{}}
		for _, name := range p.pkg.Scope().Names() {
			if o := p.pkg.Scope().Lookup(name); exposed[o] {
				p.declare(o)
			}
		}
		if len(p.lines) > 0 || slices.Contains(m.public, path) {
			archive.Files = append(archive.Files, txtar.File{Name: path, Data: p.source()})
		}
	}
	return archive
}

// printer writes the declarations of one package.
type printer struct {
	pkg     *types.Package
	imports map[string]string // paths, by local name
	lines   []string
}

func (p *printer) source() []byte {
	lines := []string{"package " + p.pkg.Name()}
	for _, name := range slices.Sorted(maps.Keys(p.imports)) {
		lines = append(lines, fmt.Sprintf("import %s %q", name, p.imports[name]))
	}
	return []byte(strings.Join(append(lines, p.lines...), "\n") + "\n")
}

func (p *printer) line(format string, args ...any) {
	p.lines = append(p.lines, fmt.Sprintf(format, args...))
}

// qualify imports a package under a free name, and returns that name.
func (p *printer) qualify(pkg *types.Package) string {
	if pkg == p.pkg {
		return ""
	}
	for name := pkg.Name(); ; name += "_" {
		if path, taken := p.imports[name]; !taken || path == pkg.Path() {
			p.imports[name] = pkg.Path()
			return name
		}
	}
}

func (p *printer) text(t types.Type) string { return parsable(types.TypeString(t, p.qualify)) }

// parsable renames the results that the compiler calls #rv1, #rv2 and so on, in functions that range over an iterator.
func parsable(declaration string) string { return strings.ReplaceAll(declaration, "#rv", "result") }

func (p *printer) declare(o types.Object) {
	body := ""
	switch o := o.(type) {
	case *types.Func:
		if o.Signature().TypeParams().Len() > 0 { // go/types insists on a body, but does not check it
			body = " {}"
		}
	case *types.Const:
		p.declareConstant(o)
		return
	case *types.TypeName:
		if named, ok := o.Type().(*types.Named); ok && !o.IsAlias() {
			p.declareType(named)
			return
		}
	}
	p.line("%s%s", parsable(types.ObjectString(o, p.qualify)), body)
}

func (p *printer) declareConstant(c *types.Const) {
	value := c.Val().ExactString()
	if c.Val().Kind() == constant.Float { // a fraction, which must not become an integer division
		value = "1.0 * " + value
	}
	switch typ := p.text(c.Type()); {
	case typ == "untyped rune":
		p.line(`const %s = '\x00' + %s`, c.Name(), value)
	case strings.HasPrefix(typ, "untyped "):
		p.line("const %s = %s", c.Name(), value)
	default:
		p.line("const %s %s = %s", c.Name(), typ, value)
	}
}

func (p *printer) declareType(t *types.Named) {
	if s, ok := t.Underlying().(*types.Struct); ok {
		p.line("type %s struct {", p.text(t))
		fields := visibleFields(s)
		for _, f := range fields {
			if f.Embedded() {
				p.line("\t%s", p.text(f.Type()))
			} else {
				p.line("\t%s %s", f.Name(), p.text(f.Type()))
			}
		}
		if !types.Comparable(s) && types.Comparable(types.NewStruct(fields, nil)) {
			p.line("\t_ []byte") // stands for the hidden fields that forbid ==
		}
		p.line("}")
	} else {
		p.line("type %s %s", p.text(t), p.text(t.Underlying()))
	}
	for _, m := range visibleMethods(t) {
		p.line("func (%s) %s%s", p.text(m.Signature().Recv().Type()), m.Name(), strings.TrimPrefix(p.text(m.Type()), "func"))
	}
}
