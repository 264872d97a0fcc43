"""The kinds of bucket that companies have, as profiles of the test cloud. Each names the source of its behavior.

No profile was compared with the real service. docs/use/cloud-buckets.md says which providers they stand for."""

from __future__ import annotations

import dataclasses

KEY_ID = "1234abcd-12ab-34cd-56ef-1234567890ab"
KEY_ARN = f"arn:aws:kms:us-east-1:111122223333:key/{KEY_ID}"
OWNER_ACL = "bucket-owner-full-control"


@dataclasses.dataclass(frozen=True)
class Profile:
    name: str
    source: str
    provider: str = "aws"
    # The behavior of an S3 store (s3_store.py).
    path_refusal: tuple[int, str] | None = None  # the response to a bucket in the path
    encryption: str = ""  # of an object whose write requests none
    key: str = ""  # the store's name for its KMS key
    requires_encryption: bool = False  # a write must request aws:kms and that key
    equal_parts: bool = False
    has_tags: bool = True
    has_conditions: bool = True
    archives: bool = False  # names that begin with "cold/" cannot be read
    throttles: int = 0  # the first of so many requests with one method to one bucket gets SlowDown
    completion_spaces: int = 0
    # Orlop's settings.
    aws_config: str = ""  # lines of the AWS profile
    settings: dict[str, str] = dataclasses.field(default_factory=dict)  # bucket properties below extra.aws

    @property
    def endpoint(self) -> str:
        """The double is the HTTP proxy for this name, so nobody resolves it."""
        return f"http://{self.name}.test"

    def options(self, *only: str) -> list[str]:
        """The settings as options of a command."""
        return [f"--{name.replace('_', '-')}={value}" for name, value in self.settings.items() if not only or name in only]


PROFILES = {p.name: p for p in (
    Profile("plain", "The Amazon S3 API reference. S3 encrypts every new object with SSE-S3 by default.", encryption="AES256"),
    Profile("coreweave", "https://github.com/marin-community/marin/pull/6676 has the code; the status is assumed.",
            path_refusal=(400, "PathStyleRequestNotAllowed"), aws_config="s3 =\n  addressing_style = virtual\n"),
    Profile("alibaba", "https://github.com/misskey-dev/misskey/issues/7118",
            path_refusal=(403, "SecondLevelDomainForbidden"), settings={"addressing_style": "virtual"}),
    Profile("kms", "https://github.com/rclone/rclone/issues/5304, and ETag in the S3 API reference of the type Object",
            encryption="aws:kms", key=KEY_ARN),
    Profile("policy", "https://github.com/minio/minio/issues/8832, https://github.com/gaul/s3proxy/issues/421",
            key=KEY_ARN, requires_encryption=True, settings={"encryption": "aws:kms", "kms_key_id": KEY_ID}),
    Profile("minio-kms", "internal/kms/errors.go and internal/crypto of https://github.com/minio/minio",
            key="arn:aws:kms:my-key", requires_encryption=True, settings={"encryption": "aws:kms", "kms_key_id": "my-key"}),
    Profile("r2", "https://github.com/jhaals/yopass/issues/3657, https://developers.cloudflare.com/r2/objects/multipart-objects/", equal_parts=True, has_tags=False),
    Profile("b2", "https://github.com/sathinduga/obsidian-s3-sync-and-backup/issues/78; for tags, https://github.com/codelitdev/medialit/issues/158",
            has_conditions=False, has_tags=False),
    Profile("archive", "https://github.com/s3fs-fuse/s3fs-fuse/issues/139, and InvalidObjectState in the reference of GetObject", archives=True),
    Profile("throttled", "SlowDown in the list of error codes of the S3 API reference", throttles=97),
    Profile("slow-completion", "https://github.com/minio/minio/pull/7198, and the reference of CompleteMultipartUpload", completion_spaces=3),
    Profile("google-kms", "https://github.com/googleapis/google-cloud-go/issues/10922, https://github.com/thelastpickle/cassandra-medusa/issues/773",
            provider="gcp", has_tags=False),
    Profile("azure", "The Blob Service REST API reference", provider="azure"),
)}
S3_PROFILES = {name: p for name, p in PROFILES.items() if p.provider == "aws"}
