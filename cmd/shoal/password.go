package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"shoal/internal/network/control"
)

// resetPassword sets a user's password to a generated one, or to a line of standard input.
func resetPassword(ctx context.Context, c *invocation) error {
	fromStdin := len(c.args) == 2 && c.args[1] == "-"
	if len(c.args) != 1 && !fromStdin {
		return fmt.Errorf("%w: expected a username, optionally followed by -", errUsage)
	}
	p := control.Password{User: c.args[0]}
	if fromStdin {
		// A line without a final newline comes with io.EOF, so a read error is reported only if
		// no password was read.
		line, err := bufio.NewReader(os.Stdin).ReadString('\n')
		p.Password = strings.TrimRight(line, "\r\n")
		if p.Password == "" {
			return errors.Join(errors.New("no password on the first line of standard input"), err)
		}
	}
	// If p has no password, the node generates one and returns it.
	generated, err := c.node.Password(ctx, p)
	if err != nil {
		return err
	}
	if generated.Password != "" {
		_, err = fmt.Fprintf(c.out, "%s\n", generated.Password)
		fmt.Fprintf(c.errOut, "This temporary password is shown only once. %s must change it at the next login.\n", p.User)
		return err
	}
	_, err = fmt.Fprintf(c.out, "Password changed. %s has been logged out of all sessions.\n", p.User)
	return err
}
