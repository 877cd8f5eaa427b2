// Package deploy is the group with what the commands for services and stacks, and the web UI, share: asking registries, the questions
// before a change, waiting for a rollout, and its summary. The flags are left to the nouns in cmd.
package deploy
