// Package cmd is the group with one package for each noun of ctl, such as service or node: its commands, their flags and their help. What
// several nouns share is left to its neighbors: objects for ls, inspect and history, deploy for rollouts, and command for the rest.
package cmd
