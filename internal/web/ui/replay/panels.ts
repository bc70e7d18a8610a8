// The player and the panels of a video's edit page, which load after its fields.
import { cardOf, getVideo, type VideoDetails } from "../api/videos.ts";
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { number, say } from "../i18n.ts";
import { panelState } from "../parts/panel.ts";
import { trackUnsaved } from "../parts/unsaved.ts";
import { publishingPanel } from "../publishing/video.ts";
import { addSharePanel, type SharePanel } from "../sharing/panel.ts";
import { offerToContinue } from "../studio/ended.ts";
import { showAudience } from "./audience.ts";
import { startCaptions } from "./captions.ts";
import { offerRecordedLanguages } from "./languages.ts";
import type { EditorPart, MediaParts } from "./part.ts";
import { Preview } from "./preview.ts";
import { thumbnailEditor } from "./thumbnail.ts";

async function showAudiencePanel(uuid: string): Promise<void> {
  const peak = await showAudience(find("#audience"), uuid);
  say(panelState("#audience-panel"), "audience.state", { n: number(peak) });
  find("#audience-panel").hidden = peak === 0;
}

export class EditorPanels {
  readonly sharing: SharePanel;
  private readonly preview: Preview;
  private readonly thumbnail: ReturnType<typeof thumbnailEditor>;
  private readonly captions: EditorPart | undefined;

  /** @param refreshDetails loads the saved description, which a trim may have changed */
  constructor(
    private readonly video: VideoDetails,
    isOwner: boolean,
    private readonly refreshDetails: () => Promise<void>,
  ) {
    const { uuid } = video;
    this.preview = new Preview(uuid);
    this.thumbnail = thumbnailEditor(uuid, "video.poster", "video.poster.hint");
    trackUnsaved({ element: this.thumbnail.form, hasChanges: this.thumbnail.part.hasChanges });
    find("#trim-editor").after(this.thumbnail.element);
    this.showThumbnail(video);
    this.sharing = addSharePanel(find("#distribution"), uuid);
    showAudiencePanel(uuid).catch(reportOutage);
    offerToContinue(find(".head-row .actions"), uuid).catch(reportOutage);
    if (video.isLive) return;
    this.captions = startCaptions(uuid, video.language?.id ?? "");
    trackUnsaved({ element: find("#captions-form"), hasChanges: this.captions.hasChanges });
    if (isOwner) find("#distribution").append(publishingPanel(uuid));
    offerRecordedLanguages(find("#captions-panel"), uuid).catch(reportOutage);
  }

  get parts(): MediaParts {
    return { captions: this.captions, trim: this.preview.part, thumbnail: this.thumbnail.part };
  }

  /** Call it once the video has been processed, which may also give it a thumbnail. */
  showPlayer(): void {
    if (this.video.isLive) return;
    this.preview.load();
    this.reload().catch(reportOutage);
  }

  /** Shows the saved thumbnail and description. */
  async reload(): Promise<void> {
    const { uuid } = this.video;
    const [video] = await Promise.all([getVideo(uuid), this.refreshDetails(), this.preview.part?.refresh()]);
    this.showThumbnail(video);
  }

  private showThumbnail(video: VideoDetails): void {
    this.thumbnail.show(cardOf(video).poster);
    this.preview.showThumbnail(cardOf(video));
  }
}
