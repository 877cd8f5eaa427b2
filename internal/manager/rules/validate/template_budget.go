package validate

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"text/template/parse"
)

const (
	maxTemplateWork = 1 << 20
	minTemplateWork = 64 // cost of one loop iteration, or of one printf verb
	maxPrintfWidth  = 1_000_000
)

var (
	errTemplateWork = errors.New("the service's templates are too expensive to expand")
	printfVerb      = regexp.MustCompile(`%[^%a-zA-Z]*`)
	printfWidth     = regexp.MustCompile(`[0-9]+|\*`)
)

// templateBudget limits the work of the templates of one service, since text/template limits neither time nor memory.
// It holds the remaining work, in bytes of text that is read or written.
type templateBudget int

func (b *templateBudget) spend(n int) error {
	if n > int(*b) {
		*b = 0
		return errTemplateWork
	}
	*b -= templateBudget(n)
	return nil
}

// execute expands a template in the same way as a worker.
func (b *templateBudget) execute(text string, context *templateContext) (string, error) {
	t, err := template.New("").Option("missingkey=error").Funcs(b.functions()).Parse(text)
	if err != nil {
		return "", err
	}
	// Everything that can run repeatedly spends from the budget each time: loops, which also sort the labels, and
	// templates that are called by others.
	work := minTemplateWork + len(text) + strings.Count(text, "{{")*len(context.Service.Labels)
	again := template.FuncMap{"again": func() (string, error) { return "", b.spend(work) }}
	call, err := template.New("").Funcs(again).Parse("{{again}}")
	if err != nil {
		return "", err
	}
	for _, part := range t.Funcs(again).Templates() {
		insertCall(part.Root, call.Root.Nodes[0])
	}
	out := &templateOutput{budget: b}
	err = t.Execute(out, context)
	return out.text.String(), err
}

// insertCall inserts a call at the beginning of a template and of all its loops.
func insertCall(list *parse.ListNode, call parse.Node) {
	insertInLoops(list, call)
	list.Nodes = slices.Insert(list.Nodes, 0, call)
}

func insertInLoops(list *parse.ListNode, call parse.Node) {
	if list == nil {
		return
	}
	for _, node := range list.Nodes {
		switch node := node.(type) {
		case *parse.RangeNode:
			insertCall(node.List, call)
			insertInLoops(node.ElseList, call)
		case *parse.IfNode:
			insertInLoops(node.List, call)
			insertInLoops(node.ElseList, call)
		case *parse.WithNode:
			insertInLoops(node.List, call)
			insertInLoops(node.ElseList, call)
		}
	}
}

// functions returns join, as in SwarmKit, and replacements for the functions of text/template that produce text. Each
// spends from the budget before it runs.
func (b *templateBudget) functions() template.FuncMap {
	bounded := func(f func(...any) string) func(...any) (string, error) {
		return func(args ...any) (string, error) {
			if _, err := b.spendArgs(args); err != nil {
				return "", err
			}
			return f(args...), nil
		}
	}
	return template.FuncMap{
		"print":    bounded(fmt.Sprint),
		"println":  bounded(fmt.Sprintln),
		"html":     bounded(template.HTMLEscaper),
		"js":       bounded(template.JSEscaper),
		"urlquery": bounded(template.URLQueryEscaper),
		"printf":   b.printf,
		"join": func(separator string, parts ...string) (string, error) {
			for _, part := range parts {
				if err := b.spend(len(separator) + len(part)); err != nil {
					return "", err
				}
			}
			return strings.Join(parts, separator), nil
		},
	}
}

// spendArgs spends the length of the arguments as text, and returns that length.
func (b *templateBudget) spendArgs(args []any) (int, error) {
	total := 0
	for _, a := range args {
		n := len(fmt.Sprint(a))
		if err := b.spend(n); err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}

func (b *templateBudget) printf(format string, args ...any) (string, error) {
	text, err := b.spendArgs(args)
	if err != nil {
		return "", err
	}
	for _, verb := range printfVerb.FindAllString(format, -1) {
		widest := 1
		for _, width := range printfWidth.FindAllString(verb, -1) {
			n, err := strconv.Atoi(width)
			if err != nil { // * takes the width from an argument
				n = maxPrintfWidth
			}
			widest = max(widest, min(n, maxPrintfWidth))
		}
		if err := b.spend(minTemplateWork + widest*(1+text)); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf(format, args...), nil
}

// templateOutput collects a template's output, within the budget.
type templateOutput struct {
	budget *templateBudget
	text   strings.Builder
}

func (o *templateOutput) Write(p []byte) (int, error) {
	if err := o.budget.spend(len(p)); err != nil {
		return 0, err
	}
	return o.text.Write(p)
}
