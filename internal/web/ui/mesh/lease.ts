// A player cannot tell that it has lost the tracker, which announces a restriction at once. While it has
// peers, it therefore renews the video's status, and uploads only as long as that succeeds.

/** How long a status is trusted, and then how long its renewal may take. In ms. */
export const leaseTerm = 5000;

export class StatusLease {
  private status: object | undefined;
  private receivedAt = 0;
  private askedAt: number | undefined;
  private isRevoked = false;

  constructor(private readonly renew: () => void) {}

  /** Reports whether the player may upload. Each new status must be a new object. */
  check(status: object, hasPeers: boolean, now: number): boolean {
    if (status !== this.status) {
      this.status = status;
      this.receivedAt = now;
      this.askedAt = undefined;
      this.isRevoked = false;
    }
    if (hasPeers && this.askedAt === undefined && now - this.receivedAt >= leaseTerm) {
      this.askedAt = now;
      this.renew();
    }
    return !this.isRevoked && now - (this.askedAt ?? now) < leaseTerm;
  }

  /** Ends the lease until a newer status arrives. */
  revoke(status: object | undefined): void {
    this.status = status;
    this.isRevoked = true;
    this.renew();
  }
}
