// Package commandline gives ctl and managerd the same help, and the same errors for a wrong command line.
//
//	suggestions := commandline.Suggestions{ReadOnly: []string{"ls"}, Common: []string{"create"}}
//	root := suggestions.Group("ctl", "Manage a cluster", create, ls)
//	root.SetFlagErrorFunc(suggestions.FlagError)
//	commandline.SetHelp(root, commandline.Layout{"ctl": {{Title: "Deploy", Commands: []string{"create"}}}})
//
// Write the long help of a command as paragraphs with empty lines between them. They are wrapped again for each terminal, so their own line
// breaks do not matter. The same goes for the items of a list, which are indented and begin with "- " or "1. ". Other indented lines, such
// as tables and commands, are printed as they are.
package commandline
