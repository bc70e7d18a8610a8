package rollout

import (
	"github.com/prometheus/client_golang/prometheus"

	"shoal/firmware/update"
	"shoal/internal/sys/obs"
)

type metrics struct{ attempt, rollout *prometheus.GaugeVec }

func newMetrics() metrics {
	m := metrics{
		attempt: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "shoal_update_state", Help: "1 for the stage or outcome of this node's latest update.",
		}, []string{"state"}),
		rollout: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "shoal_update_rollout_state", Help: "1 for the state of the cluster's latest rollout.",
		}, []string{"state"}),
	}
	m.setAttempt(nil)
	m.setRollout("")
	return m
}

func (m metrics) setAttempt(a *update.Attempt) {
	for _, s := range []update.State{
		update.Installing, update.Installed, update.Rebooting, update.Trial,
		update.Committed, update.RolledBack, update.Interrupted, update.Failed, update.Canceled,
	} {
		m.attempt.WithLabelValues(string(s)).Set(obs.OneIf(a != nil && a.State == s))
	}
}

func (m metrics) setRollout(state string) {
	for _, s := range []string{Running, Succeeded, Failed, Canceled} {
		m.rollout.WithLabelValues(s).Set(obs.OneIf(s == state))
	}
}
