/* s3/known.h: the words of S3 that stand in no operation's row (target.h), and what becomes of them. What is neither
 * here nor there S3 does not know either, and it is passed over as S3 does, unless it looks like a new
 * operation (target.c). tests/s3/test_model.py holds these lists
 * against botocore's model of the service. */
#ifndef ORLOP_S3_KNOWN_H
#define ORLOP_S3_KNOWN_H

/* X(name, kind): OBEYED means what it says, and may come once. LIST too, but its lines are one list. REFUSED changes
 * what a request means, and is not implemented. IGNORED may be passed over. */
#define S3_HEADERS(X)                                                                              \
        X("x-amz-acl", OBEYED)                                                                     \
        X("x-amz-bucket-namespace", REFUSED)                                                       \
        X("x-amz-bucket-object-lock-enabled", OBEYED)                                              \
        X("x-amz-bucket-object-lock-token", REFUSED)                                               \
        X("x-amz-bypass-governance-retention", OBEYED)                                             \
        X("x-amz-checksum-algorithm", OBEYED)                                                      \
        X("x-amz-checksum-crc32", OBEYED)                                                          \
        X("x-amz-checksum-crc32c", OBEYED)                                                         \
        X("x-amz-checksum-crc64nvme", OBEYED)                                                      \
        X("x-amz-checksum-md5", OBEYED)                                                            \
        X("x-amz-checksum-mode", OBEYED)                                                           \
        X("x-amz-checksum-sha1", OBEYED)                                                           \
        X("x-amz-checksum-sha256", OBEYED)                                                         \
        X("x-amz-checksum-sha512", OBEYED)                                                         \
        X("x-amz-checksum-type", OBEYED)                                                           \
        X("x-amz-checksum-xxhash128", OBEYED)                                                      \
        X("x-amz-checksum-xxhash3", OBEYED)                                                        \
        X("x-amz-checksum-xxhash64", OBEYED)                                                       \
        X("x-amz-client-token", OBEYED)                                                            \
        X("x-amz-confirm-remove-self-bucket-access", IGNORED)                                      \
        X("x-amz-content-sha256", OBEYED)                                                          \
        X("x-amz-copy-source", OBEYED)                                                             \
        X("x-amz-copy-source-if-match", OBEYED)                                                    \
        X("x-amz-copy-source-if-modified-since", OBEYED)                                           \
        X("x-amz-copy-source-if-none-match", OBEYED)                                               \
        X("x-amz-copy-source-if-unmodified-since", OBEYED)                                         \
        X("x-amz-copy-source-range", OBEYED)                                                       \
        X("x-amz-copy-source-server-side-encryption-customer-algorithm", OBEYED)                   \
        X("x-amz-copy-source-server-side-encryption-customer-key", OBEYED)                         \
        X("x-amz-copy-source-server-side-encryption-customer-key-md5", OBEYED)                     \
        X("x-amz-create-session-mode", IGNORED)                                                    \
        X("x-amz-date", OBEYED)                                                                    \
        X("x-amz-decoded-content-length", OBEYED)                                                  \
        X("x-amz-expected-bucket-owner", OBEYED)                                                   \
        X("x-amz-grant-full-control", OBEYED)                                                      \
        X("x-amz-grant-read", OBEYED)                                                              \
        X("x-amz-grant-read-acp", OBEYED)                                                          \
        X("x-amz-grant-write", OBEYED)                                                             \
        X("x-amz-grant-write-acp", OBEYED)                                                         \
        X("x-amz-if-match-initiated-time", REFUSED)                                                \
        X("x-amz-if-match-last-modified-time", OBEYED)                                             \
        X("x-amz-if-match-size", OBEYED)                                                           \
        X("x-amz-max-parts", OBEYED)                                                               \
        X("x-amz-metadata-directive", OBEYED)                                                      \
        X("x-amz-mfa", REFUSED)                                                                    \
        X("x-amz-mp-object-size", OBEYED)                                                          \
        X("x-amz-object-annotation-directive", IGNORED)                                            \
        X("x-amz-object-attributes", LIST)                                                         \
        X("x-amz-object-if-match", REFUSED)                                                        \
        X("x-amz-object-lock-event-hold", REFUSED)                                                 \
        X("x-amz-object-lock-event-hold-duration-days", REFUSED)                                   \
        X("x-amz-object-lock-event-hold-duration-years", REFUSED)                                  \
        X("x-amz-object-lock-legal-hold", OBEYED)                                                  \
        X("x-amz-object-lock-mode", OBEYED)                                                        \
        X("x-amz-object-lock-retain-until-date", OBEYED)                                           \
        X("x-amz-object-ownership", OBEYED)                                                        \
        X("x-amz-optional-object-attributes", LIST)                                                \
        X("x-amz-part-number-marker", OBEYED)                                                      \
        X("x-amz-rename-source", OBEYED)                                                           \
        X("x-amz-rename-source-if-match", OBEYED)                                                  \
        X("x-amz-rename-source-if-modified-since", OBEYED)                                         \
        X("x-amz-rename-source-if-none-match", OBEYED)                                             \
        X("x-amz-rename-source-if-unmodified-since", OBEYED)                                       \
        X("x-amz-request-payer", IGNORED)                                                          \
        X("x-amz-sdk-checksum-algorithm", OBEYED)                                                  \
        X("x-amz-security-token", OBEYED)                                                          \
        X("x-amz-server-side-encryption", OBEYED)                                                  \
        X("x-amz-server-side-encryption-aws-kms-key-id", OBEYED)                                   \
        X("x-amz-server-side-encryption-bucket-key-enabled", IGNORED)                              \
        X("x-amz-server-side-encryption-context", REFUSED)                                         \
        X("x-amz-server-side-encryption-customer-algorithm", OBEYED)                               \
        X("x-amz-server-side-encryption-customer-key", OBEYED)                                     \
        X("x-amz-server-side-encryption-customer-key-md5", OBEYED)                                 \
        X("x-amz-skip-destination-validation", IGNORED)                                            \
        X("x-amz-source-expected-bucket-owner", OBEYED)                                            \
        X("x-amz-storage-class", OBEYED)                                                           \
        X("x-amz-tagging", OBEYED)                                                                 \
        X("x-amz-tagging-directive", OBEYED)                                                       \
        X("x-amz-trailer", OBEYED)                                                                 \
        X("x-amz-transition-default-minimum-object-size", OBEYED)                                  \
        X("x-amz-website-redirect-location", OBEYED)                                               \
        X("x-amz-write-offset-bytes", OBEYED)

/* X(name, levels): sub-resources that are not implemented, and where S3 has them: b(ucket), o(bject). */
#define S3_REFUSED_SUBS(X)               \
        X("abac", "b")                   \
        X("analytics", "b")              \
        X("annotation", "o")             \
        X("default-storage-class", "b")  \
        X("intelligent-tiering", "b")    \
        X("inventory", "b")              \
        X("metadataAnnotationTable", "b") \
        X("metadataConfiguration", "b")  \
        X("metadataInventoryTable", "b") \
        X("metadataJournalTable", "b")   \
        X("metadataTable", "b")          \
        X("metrics", "b")                \
        X("part", "o")                   \
        X("restore", "o")                \
        X("select", "o")                 \
        X("session", "b")                \
        X("torrent", "o")

#endif
