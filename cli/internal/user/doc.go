// Package user is the floor that answers: what are this person's terminal, settings, desktop and services?
// It imports the floors control and fault. The packages config and service also have the commands about their own subject.
// Begin with console, which has arguments, output, progress, errors and questions.
package user
