package avatars

import (
	"fmt"
	"time"

	"shoal/cluster/state"
)

// ownerTables maps each kind of owner to the catalog table that stores such owners. The instance
// has no table.
var ownerTables = map[OwnerType]string{Instance: "", Account: "account", Channel: "channel"}

// file is an image in one of its sizes.
type file struct {
	Width int    `json:"width"`
	Body  []byte `json:"body"`
}

// putImage is the Raft command that sets or replaces an owner's image. Whose, Owner and For are the
// OwnerType, Owner and Kind of the image's Slot.
type putImage struct {
	Whose OwnerType `json:"whose"`
	Owner int64     `json:"owner,omitempty"`
	For   Kind      `json:"for"`
	Name  string    `json:"name"`
	Files []file    `json:"files"`
}

func (putImage) Kind() string { return "faces.put/1" }

func (p putImage) Apply(tx *state.Tx) (any, error) {
	table, known := ownerTables[p.Whose]
	// The instance, which has no table, must have the owner ID 0.
	if !known || table == "" && p.Owner != 0 {
		return nil, ErrNotFound
	}
	if table != "" {
		// The owner must be local. Only a remote name contains "@".
		var exists bool
		if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM `+table+` WHERE id = ? AND instr(name, '@') = 0)`, p.Owner).
			Scan(&exists); err != nil {
			return nil, fmt.Errorf("look up image owner: %w", err)
		}
		if !exists {
			return nil, ErrNotFound
		}
	}
	if _, err := (dropImage{p.Whose, p.Owner, p.For}).Apply(tx); err != nil {
		return nil, err
	}
	// In the schema and in command names, a "face" is an avatar or a banner.
	id, err := tx.NextID("face")
	if err != nil {
		return nil, err
	}
	now := tx.Now().UnixMilli()
	if _, err := tx.Exec(`INSERT INTO face (id, whose, owner, kind, name, updated) VALUES (?, ?, ?, ?, ?, ?)`,
		id, p.Whose, p.Owner, p.For, p.Name, now); err != nil {
		return nil, err
	}
	for _, f := range p.Files {
		if _, err := tx.Exec(`INSERT INTO face_file (face, width, body) VALUES (?, ?, ?)`, id, f.Width, f.Body); err != nil {
			return nil, err
		}
	}
	return Image{Name: p.Name, Kind: p.For, Updated: time.UnixMilli(now).UTC()}, nil
}

// dropImage is the Raft command that deletes an image. Its fields have the same meaning as in
// putImage.
type dropImage struct {
	Whose OwnerType `json:"whose"`
	Owner int64     `json:"owner,omitempty"`
	For   Kind      `json:"for"`
}

func (dropImage) Kind() string { return "faces.drop/1" }

func (d dropImage) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`DELETE FROM face WHERE whose = ? AND owner = ? AND kind = ?`, d.Whose, d.Owner, d.For)
	return nil, err
}
