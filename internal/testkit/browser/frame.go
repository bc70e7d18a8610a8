package browser

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// Frame returns the page's first iframe, whatever its origin. Eval, Do, Wait and Click then apply to
// the frame's document, and the other methods to the whole tab. The frame must share the page's
// process, as it does in Shared, StartLowCPU and StartInNamespace.
func (p *Page) Frame() *Page {
	p.tb.Helper()
	frame := &Page{tb: p.tb, ctx: p.ctx, closeTab: p.closeTab, parent: p}
	p.do("find the frame", func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		tree, err := cdp.Call(ctx, t, page.GetFrameTree, cdp.Empty{})
		if err != nil {
			return none, err
		}
		children := tree.FrameTree.ChildFrames
		if len(children) == 0 {
			return none, errors.New("the page has no frame in its own process")
		}
		frame.frame = children[0].Frame.ID
		return none, nil
	})
	return frame
}

// recordContext notes where the scripts of a frame's new document run.
func (p *Page) recordContext(c *runtime.ExecutionContextDescription) {
	var owner struct {
		FrameID   cdp.FrameID
		IsDefault bool
	}
	if err := json.Unmarshal(c.AuxData, &owner); err != nil {
		return // it belongs to no frame
	}
	// A frame can have several script contexts. Only the default one runs the document's own
	// scripts.
	if !owner.IsDefault {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.contexts[owner.FrameID] = c.ID
}

// inFrame makes an expression run in the frame, if p is one.
func (p *Page) inFrame(params *runtime.EvaluateParams) {
	if p.parent == nil {
		return
	}
	p.parent.mu.Lock()
	defer p.parent.mu.Unlock()
	params.ContextID = p.parent.contexts[p.frame]
}

// clickInFrame clicks an element once nothing covers its center.
func (p *Page) clickInFrame(selector string) {
	p.tb.Helper()
	type point struct{ X, Y float64 }
	center := fmt.Sprintf(`(e => {
		const box = e.getBoundingClientRect(), x = box.x + box.width / 2, y = box.y + box.height / 2;
		return e.contains(document.elementFromPoint(x, y)) ? {X: x, Y: y} : null;
	})(document.querySelector(%q))`, selector)
	p.Wait(time.Minute, center)
	target := Eval[point](p, center)
	corner := Eval[point](p.parent, `(f => ({
		X: f.offsetLeft + f.clientLeft, Y: f.offsetTop + f.clientTop,
	}))(document.querySelector('iframe'))`)
	p.do("click "+selector, chromedp.MouseClickXY(corner.X+target.X, corner.Y+target.Y))
}
