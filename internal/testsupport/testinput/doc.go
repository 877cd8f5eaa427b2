// Package testinput has Compose files for tests. Those named own/… are in the repository. The others are published applications, which
// other projects own: they are optional, and are looked for beside the repository.
//
// # Published Compose files
//
// These files are optional even in CI. make test LIST_SKIPPED=1 prints where to put them.
//
// The files come from these repositories on GitHub:
//
//   - voting-app.yml: docker-stack.yml in dockersamples/example-voting-app
//   - shop-app.yml: docker-stack.yml in dockersamples/atsea-sample-shop-app
//   - ghost.yml: stack-ghost.yml in BretFisher/dogvscat
//   - traefik-public.yml: 01_traefik_public/traefik_public.yml in neuroforgede/swarmsible-stacks
//   - numbers/*.yml, todo-list/v5.yml: ch14/exercises/numbers, ch13/exercises/todo-list in sixeyed/diamol
package testinput
