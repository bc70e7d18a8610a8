package narrow

import (
	"encoding/json"
	"reflect"
	"slices"
)

// A restore compares a value from a backup with a summary of the newer value, which a node has
// written to an unencrypted list (see package withdrawals). The summary therefore has only the fields
// that can narrow, and no grants, which are keys or addresses. Package grants restores those, with one
// grants.Kind for each kind of key or address.

// NeedsSummary reports whether Restore can change any value.
func (r *Rules) NeedsSummary() bool {
	return r.RenewsKeys() || slices.ContainsFunc(r.root, field.isSummarized)
}

// Summary returns what Restore needs to know about a value, which is JSON.
func (r *Rules) Summary(value string) (json.RawMessage, error) {
	return json.Marshal(r.root.summarize(asObject(decode(value))))
}

// Restore returns an older value, narrowed to the summary of a newer one. The summary is nil if the
// value has been removed, and the result is "" if the older one must be removed too.
//
// isFormer says that the summarized state once had the backup's value. Otherwise the backup's value
// may really be the more recent one, so Restore does not replace or remove its texts and items.
func (r *Rules) Restore(older string, summary json.RawMessage, isFormer bool) (string, error) {
	switch {
	case summary == nil && !isFormer:
		return older, nil
	// The value has been removed. Its grants.Kind would only replace the keys and keep it, so remove it here.
	case summary == nil && r.RenewsKeys():
		return "", nil
	}
	d := diff{forRestore: true, keepsContent: !isFormer}
	d.compareObject(r.root, nil, asObject(decode(older)), asObject(decode(string(summary))))
	return Apply(older, d.steps)
}

// summarize returns the fields of a value that a restore compares, and the ids that are no secrets.
func (o object) summarize(value map[string]any) Fields {
	summary := Fields{}
	for _, f := range o {
		isPublicID := f.isID && !f.isGrant
		v := value[f.name]
		isIncluded := f.isSummarized() || isPublicID
		if v == nil || !isIncluded {
			continue
		}
		switch {
		case f.rule == ruleNested:
			summary[f.name] = f.inner.summarize(asObject(v))
		case f.hasItems():
			items := []Fields{}
			for _, item := range asList(v) {
				items = append(items, f.inner.summarize(asObject(item)))
			}
			summary[f.name] = items
		case f.rule == ruleEmpty || f.shape == reflect.Pointer:
			if !equal(v, f.zero) {
				summary[f.name] = true // only its presence matters
			}
		default:
			summary[f.name] = v
		}
	}
	return summary
}

// hasItems reports whether the field is a list of objects that are compared one by one.
func (f field) hasItems() bool {
	return f.rule == ruleFewer && f.shape == reflect.Slice && f.inner != nil
}

// isSummarized reports whether a restore compares the field.
func (f field) isSummarized() bool {
	hasSummarizedPart := slices.ContainsFunc(f.inner, field.isSummarized)
	switch {
	// Package withdrawals lists a field tagged "kind" separately. A map is left out because its keys
	// can be secret addresses.
	case f.kind != "", f.shape == reflect.Map:
		return false
	case f.rule == ruleNested:
		return hasSummarizedPart
	case f.hasItems():
		// A list is needed to narrow its items, or to find the removed ones.
		return hasSummarizedPart || !f.isRevokedByKind()
	}
	return f.rule != ruleNone && !f.isGrant
}

// isRevokedByKind reports whether a restore leaves the removed items of a list to their grants.Kind.
// A kind that renews keys keeps the item, so the restore must remove it.
func (f field) isRevokedByKind() bool {
	hasGrant := f.isGrant || f.inner.contains(func(inner field) bool { return inner.isGrant })
	return hasGrant && !f.inner.renewsKeys()
}
