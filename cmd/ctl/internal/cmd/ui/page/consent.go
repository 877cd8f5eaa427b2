package page

import "holdfast/cmd/ctl/internal/containers/diagnosis"

// mayAskEngines reports whether the user can start a relay now.
func (q *request) mayAskEngines() bool { return q.mayChange() && diagnosis.CanAsk(q.cluster) }

// toggle is a button that loads the same view with or without a parameter. The parts of a view that start a relay are behind one. It is
// not a link, because browsers may load links in advance.
type toggle struct {
	Text       string
	On         bool
	Parameters map[string]string // of the view that it leads to
}

// toggle returns the button for a parameter, with the text that turns it on or off.
func (q *request) toggle(parameter, turnOn, turnOff string) toggle {
	t := toggle{Text: turnOn, On: q.form.Get(parameter) == "1", Parameters: map[string]string{}}
	for name := range q.form {
		t.Parameters[name] = q.form.Get(name)
	}

	t.Parameters[parameter] = "1"
	if t.On {
		t.Text = turnOff
		delete(t.Parameters, parameter)
	}
	return t
}
