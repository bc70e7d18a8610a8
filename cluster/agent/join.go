package agent

import (
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/google/uuid"

	"shoal/cluster"
	"shoal/cluster/ca"
	"shoal/cluster/discover"
	"shoal/cluster/join"
	"shoal/cluster/state"
	"shoal/cluster/transport"
	"shoal/internal/network/control"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/damage"
)

// These entries in the data directory record a join or a promotion for the next Open to complete.
const (
	joiningDir  = "joining"
	promoteFile = "promote"
	// promotedFile replaces promoteFile until the set-up that follows the promotion has succeeded.
	promotedFile = "cluster/promoted"
	// discardFile, in joiningDir, means that the recordings belong to the catalog that the join discards.
	discardFile = "discard-recordings"
)

const joinDialTimeout = 10 * time.Second

// ErrHasData rejects a join that would hide the node's data.
var ErrHasData = &state.Refusal{
	Code: "node_has_data",
	Text: "the joining node has its own videos or users, which the cluster would not include; " +
		"use --discard there to move them to discarded-* in the data directory",
}

// Join obtains credentials from another cluster and stores them. The node becomes a member at the
// next Open, which moves its previous data aside. If hasData is true, Join returns ErrHasData
// unless j.Discard is set.
func (a *Agent) Join(ctx context.Context, j control.JoinRequest, hasData bool) error {
	if a.Standalone() {
		return ErrStandalone
	}
	token, err := ca.ParseToken(j.Token)
	if err != nil {
		return err
	}
	if a.rejoins(token) {
		hasData = false // the data belongs to the cluster being joined, so nothing is discarded
	} else if err := a.checkCanJoin(ctx); err != nil {
		return err
	}
	if hasData && !j.Discard {
		return ErrHasData
	}
	discovered := len(j.Addresses) == 0
	if discovered {
		if j.Addresses, err = a.discoverMembers(ctx); err != nil {
			return unreachableError(err)
		}
	}
	return a.stageJoin(token, hasData, func(key *ecdsa.PrivateKey, self join.Self) (join.Credentials, error) {
		return requestJoin(ctx, token, j.Addresses, discovered, key, self)
	})
}

// rejoins reports whether the token was issued by this node's own cluster, and that cluster now
// rejects this node, for example because the node was removed. A node that joins again in this way
// keeps its recordings and the changes that it has made offline.
func (a *Agent) rejoins(token ca.Token) bool {
	isOwn, _ := a.Issued(token.String()) // it fails only for a malformed token
	return isOwn && a.Rejected()
}

// checkCanJoin fails if the node is standalone or is already in a cluster with other nodes.
func (a *Agent) checkCanJoin(ctx context.Context) error {
	if a.Standalone() {
		return ErrStandalone
	}
	creds, ok := a.creds.Have()
	if !ok {
		return nil
	}
	all, err := a.members.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("list cluster members: %w", err)
	}
	// A node that joined another node's cluster counts as a member even if its list of members is
	// still empty. A node that created a cluster and is alone in it may join another cluster.
	if len(all) > 1 || creds.Joined || a.IsRemoved() {
		return &state.Refusal{
			Code: "in_cluster",
			Text: fmt.Sprintf("this node is already in a cluster (%.8s): remove it from that cluster and empty its data directory first",
				creds.Cluster),
		}
	}
	return nil
}

// unreachableError wraps a failure to find or dial another node in a state.Refusal, so that the API
// shows it to the user.
func unreachableError(err error) error {
	return &state.Refusal{Code: "node_unreachable", Text: err.Error()}
}

// stageJoin creates a new node ID and key, and calls the request function to obtain credentials for
// them. It stores the result in joiningDir, where the next Open finds it (see completeJoin).
func (a *Agent) stageJoin(
	token ca.Token,
	discardRecordings bool,
	request func(*ecdsa.PrivateKey, join.Self) (join.Credentials, error),
) (err error) {
	if !a.joining.CompareAndSwap(false, true) {
		return errors.New("this node is already joining a cluster")
	}
	// After a success the flag stays set, which blocks other joins until the restart.
	defer func() { a.joining.Store(err == nil) }()
	staging := filepath.Join(a.opts.Data, joiningDir)
	// A retry with the same token reuses the ID and key, in case the first response was lost.
	// Unless such a request is pending, start with an empty directory, which yields a new ID and key.
	if !join.Asked(filepath.Join(staging, "cluster"), token) {
		if err := errors.Join(os.RemoveAll(staging), os.Mkdir(staging, 0o700)); err != nil {
			return fmt.Errorf("prepare join directory: %w", err)
		}
	}
	id, _, err := cluster.Identity(staging)
	if err != nil {
		return err
	}
	credsStore, err := join.Open(filepath.Join(staging, "cluster"))
	if err != nil {
		return err
	}
	// Create or reload the private key.
	key, err := join.Apply(filepath.Join(staging, "cluster"), token)
	if err != nil {
		return err
	}
	// Leave a marker that makes completeJoin move the recordings aside together with the catalog.
	if discardRecordings {
		if err := atomicfile.Write(filepath.Join(staging, discardFile), nil, 0o600); err != nil {
			return fmt.Errorf("prepare join directory: %w", err)
		}
	}
	self := a.selfRecord()
	issued, err := request(key, join.Self{
		ID: id, Name: self.Name, Addresses: self.Addresses, Site: self.Site, URL: self.URL, RTMP: self.RTMP,
		Version: self.Version, Wire: self.Wire, Command: self.Command, Schemas: self.Schemas,
	})
	if err != nil {
		return err
	}
	// Store the cluster's generation and the credentials.
	return errors.Join(cluster.StoreGeneration(staging, issued.Generation), credsStore.Save(issued))
}

// Joined reports whether this node has joined a cluster that another node created.
func (a *Agent) Joined() bool { return a.Credentials().Joined }

// Promoted reports whether this start completes a forced promotion (see PromoteAlone). That is true of
// every start until AwaitState has succeeded once.
func (a *Agent) Promoted() bool { return a.promoted }

// Issued reports whether the given join token was issued by this node's cluster.
func (a *Agent) Issued(token string) (bool, error) {
	t, err := ca.ParseToken(token)
	if err != nil {
		return false, err
	}
	caCert, err := x509.ParseCertificate(a.Credentials().Authority)
	hasCA := err == nil // a node without a cluster has no CA certificate, and has issued no tokens
	return hasCA && ca.Digest(caCert) == t.Digest, nil
}

// IsJoinRefused reports whether an error from Join would recur on another attempt.
func IsJoinRefused(err error) bool {
	// The other node sends only the text of a refusal, without a code. A temporary refusal is
	// recognized by the words "try again" in that text.
	refusal, refused := errors.AsType[*join.RefusedError](err)
	isPermanentRefusal := refused && !strings.Contains(strings.ToLower(refusal.Text), "try again")
	return errors.Is(err, ErrStandalone) || errors.Is(err, join.ErrOtherCluster) || isPermanentRefusal
}

// discoverMembers returns the addresses of cluster members on the local networks.
func (a *Agent) discoverMembers(ctx context.Context) (addresses []string, err error) {
	interfaces, ok := discover.Reach(a.Addr().IP)
	if !ok {
		return nil, errors.New("cannot discover nodes from the address in cluster.listen: " +
			"pass the host:port printed by \"shoal cluster token\"")
	}
	found, err := discover.Find(ctx, interfaces...)
	if err != nil {
		return nil, fmt.Errorf("discover nodes on the local network: %w", err)
	}
	for _, f := range found {
		if f.Cluster != "" {
			addresses = append(addresses, f.Address)
		}
	}
	if len(addresses) == 0 {
		return nil, errors.New("no cluster found on the local network: pass the host:port printed by \"shoal cluster token\"")
	}
	return addresses, nil
}

// requestJoin presents the token at each address until a node responds. If discovered is set, the
// addresses come from discovery, and nodes of other clusters are skipped.
func requestJoin(
	ctx context.Context,
	token ca.Token,
	addresses []string,
	discovered bool,
	key *ecdsa.PrivateKey,
	self join.Self,
) (join.Credentials, error) {
	var errs []error
	for _, address := range addresses {
		creds, err := requestJoinAt(ctx, token, address, key, self)
		var refusal *join.RefusedError
		isOtherCluster := errors.Is(err, join.ErrOtherCluster)
		switch {
		// The right cluster has answered, with credentials or a refusal, so no other address is tried.
		case err == nil || errors.As(err, &refusal):
			if !discovered {
				// Remember an address that the operator gave. It may be that of a reverse proxy, which the
				// member itself does not know and therefore does not advertise.
				creds.JoinAddress = address
			}
			return creds, err
		case isOtherCluster && !discovered:
			return creds, fmt.Errorf("%s: %w", address, join.ErrOtherCluster)
		case !isOtherCluster:
			errs = append(errs, fmt.Errorf("%s: %w", address, err))
		}
	}
	if discovered {
		noMatch := fmt.Errorf("none of the %d node addresses on the local network belongs to the cluster that issued this token: "+
			"start one of its nodes, or pass the host:port printed by \"shoal cluster token\"", len(addresses))
		return join.Credentials{}, unreachableError(errors.Join(noMatch, errors.Join(errs...)))
	}
	return join.Credentials{}, unreachableError(fmt.Errorf("no cluster node responded: %w", errors.Join(errs...)))
}

// requestJoinAt presents the token to the node at address, from a temporary socket.
func requestJoinAt(ctx context.Context, token ca.Token, address string, key *ecdsa.PrivateKey, self join.Self) (join.Credentials, error) {
	pc, err := net.ListenPacket("udp", ":0")
	if err != nil {
		return join.Credentials{}, err
	}
	defer func() { _ = pc.Close() }()
	dialCtx, cancel := context.WithTimeout(ctx, joinDialTimeout)
	defer cancel()
	conn, err := transport.DialJoin(dialCtx, pc, address, join.Verify(token))
	if err != nil {
		return join.Credentials{}, err
	}
	defer func() { _ = conn.Close() }()
	return join.Ask(ctx, conn, token, key, self)
}

// PreparedJoin returns the staging directory of a join that has obtained its credentials, or "" if
// there is no such join. At the next Open, the staging directory's subdirectory "cluster" replaces
// dataDir/cluster.
func PreparedJoin(dataDir string) string {
	staging := filepath.Join(dataDir, joiningDir)
	if _, err := os.Stat(filepath.Join(staging, "cluster", "joined.json")); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return staging
}

// completeJoin completes a join that the previous run prepared, and reports whether that run
// requested a forced promotion.
func completeJoin(dataDir string) (promote bool, err error) {
	if _, err := os.Stat(filepath.Join(dataDir, promoteFile)); err == nil {
		promote = true
	}
	newClusterDir := filepath.Join(dataDir, joiningDir, "cluster")
	if PreparedJoin(dataDir) == "" {
		return promote, nil
	}
	// Old data is moved aside, never deleted. After a crash, the next start resumes here.
	stamp := strings.ReplaceAll(time.Now().UTC().Format("20060102-150405.000"), ".", "-")
	discardedDir := filepath.Join(dataDir, damage.DiscardedDirPrefix+stamp)
	if err := os.Mkdir(discardedDir, 0o700); err != nil {
		return false, fmt.Errorf("move old data aside: %w", err)
	}
	names := []string{"cluster", "posters"}
	discardsRecordings := !isMissing(filepath.Join(dataDir, joiningDir, discardFile))
	if discardsRecordings {
		names = append(names, "recordings", "recordings-spool")
	} else if err := keepOfflineChanges(filepath.Join(dataDir, "cluster"), newClusterDir); err != nil {
		return false, fmt.Errorf("keep changes made without quorum: %w", err)
	}
	for _, name := range names {
		err := os.Rename(filepath.Join(dataDir, name), filepath.Join(discardedDir, name))
		if name == "recordings" && errors.Is(err, syscall.EBUSY) { // a mounted disk cannot be renamed
			err = moveRecordingsAside(filepath.Join(dataDir, name), filepath.Base(discardedDir))
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, fmt.Errorf("move old data aside: %w", err)
		}
	}
	if err := os.Rename(newClusterDir, filepath.Join(dataDir, "cluster")); err != nil {
		return false, fmt.Errorf("complete join: %w", err)
	}
	return promote, os.RemoveAll(filepath.Join(dataDir, joiningDir))
}

// keepOfflineChanges moves the changes that the node made without quorum (the offline.* files) to
// its new cluster directory. The node keeps its recordings, and these changes hold their titles and
// any decisions to delete them or make them private.
func keepOfflineChanges(oldDir, newDir string) error {
	entries, err := os.ReadDir(oldDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if err == nil && strings.HasPrefix(e.Name(), "offline.") {
			err = os.Rename(filepath.Join(oldDir, e.Name()), filepath.Join(newDir, e.Name()))
		}
	}
	return err
}

// moveRecordingsAside moves the recordings in dir into a subdirectory, where the new cluster does not
// recover them.
func moveRecordingsAside(dir, subdir string) error {
	entries, err := os.ReadDir(dir)
	if err == nil {
		err = os.Mkdir(filepath.Join(dir, subdir), 0o700)
	}
	for _, e := range entries {
		// Each recording's directory is named after a UUID. Leave all other entries in place.
		if err == nil && uuid.Validate(e.Name()) == nil {
			err = os.Rename(filepath.Join(dir, e.Name()), filepath.Join(dir, subdir, e.Name()))
		}
	}
	return err
}
