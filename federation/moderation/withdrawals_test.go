package moderation

import (
	"errors"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/testkit/withdrawalstest"
)

func TestWithdrawalsSurviveRestore(t *testing.T) {
	ctx := t.Context()
	var report Report
	var message Message
	db := withdrawalstest.Scenario{
		Register: func(reg *state.Registry) {
			catalogtest.Register(reg)
			Register(reg)
		},
		Kinds: func(db *fsmtest.State) []withdrawals.Kind { return New(db, db).Withdrawals(nil) },
		Before: func(db *fsmtest.State) (err error) {
			m := New(db, db)
			_, userErr := db.Propose(ctx, catalogtest.User(7, "alice"))
			report, err = m.Report(ctx, Report{Reporter: "alice", Text: "Spam", About: Subject{Kind: OfAccount, Ref: "bob", Account: "bob"}})
			if err == nil {
				message, err = m.Say(ctx, report.ID, Message{Writer: "alice", Text: "My phone number"})
			}
			return errors.Join(userErr, err, m.SetRules(ctx, Rules{Registration: Open}))
		},
		After: func(db *fsmtest.State) error {
			m := New(db, db)
			_, err := m.Block(ctx, Block{Owner: 7, Account: "troll@a.example"})
			return errors.Join(err, m.Admit(ctx, "b.example", Rejected), m.DropMessage(ctx, report.ID, message.ID),
				m.SetRules(ctx, Rules{Registration: Approval}))
		},
	}.Restore(t)
	m := New(db, db)
	muted, _, muteErr := m.Mutes(ctx, 7)
	rejected, hostErr := m.Hosts(ctx, Rejected)
	messages, messageErr := m.Messages(ctx, report.ID)
	rules, rulesErr := m.Rules(ctx)
	err := errors.Join(muteErr, hostErr, messageErr, rulesErr)
	if err != nil || len(muted) != 1 || len(rejected) != 1 || len(messages) != 0 || rules.Registration != Approval {
		t.Errorf("muted %v, rejected %v, messages %v, rules %+v, error %v", muted, rejected, messages, rules, err)
	}
}
