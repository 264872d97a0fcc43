// The AWS SDK for Java 2, minio-java and Hadoop's S3A: java Clients sdk|minio|s3a ENDPOINT BUCKET FILES BACK. Each stores the tree FILES into a
// bucket that it makes, lists, reads all into BACK, and removes everything.

import io.minio.BucketExistsArgs;
import io.minio.DownloadObjectArgs;
import io.minio.GetPresignedObjectUrlArgs;
import io.minio.Http.Method;
import io.minio.ListObjectsArgs;
import io.minio.MakeBucketArgs;
import io.minio.MinioClient;
import io.minio.RemoveBucketArgs;
import io.minio.RemoveObjectArgs;
import io.minio.UploadObjectArgs;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileUtil;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ObjectAttributes;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;

public class Clients {
    static List<String> names(Path files) throws IOException {
        try (var all = Files.walk(files)) {
            return all.filter(Files::isRegularFile).map(p -> files.relativize(p).toString()).toList();
        }
    }

    static Path room(Path back, String name) throws IOException {
        Path to = back.resolve(name);
        Files.createDirectories(to.getParent());
        return to;
    }

    static void check(URI address, Path file) throws IOException {
        try (var in = address.toURL().openStream()) {
            if (!Arrays.equals(in.readAllBytes(), Files.readAllBytes(file)))
                throw new IOException(address + " has other bytes");
        }
    }

    static void sdk(URI endpoint, String bucket, Path files, Path back) throws IOException {
        try (S3Client c = S3Client.builder().endpointOverride(endpoint).region(Region.US_EAST_1).forcePathStyle(true).build();
                S3Presigner signer = S3Presigner.builder().endpointOverride(endpoint).region(Region.US_EAST_1).s3Client(c).build()) {
            c.createBucket(b -> b.bucket(bucket));
            for (String name : names(files))
                c.putObject(b -> b.bucket(bucket).key(name), RequestBody.fromFile(files.resolve(name)));
            c.copyObject(b -> b.sourceBucket(bucket).sourceKey("large").destinationBucket(bucket).destinationKey("copy"));
            var told = c.getObjectAttributes(b -> b.bucket(bucket).key("copy").objectAttributes(ObjectAttributes.E_TAG, ObjectAttributes.OBJECT_SIZE));
            if (told.objectSize() != Files.size(files.resolve("large")))
                throw new IOException("the copy has another size");
            c.deleteObject(b -> b.bucket(bucket).key("copy"));
            String key = "b c+d&e";
            check(URI.create(signer.presignGetObject(b -> b.signatureDuration(Duration.ofMinutes(5)).getObjectRequest(g -> g.bucket(bucket).key(key))).url().toString()),
                    files.resolve(key));
            var listed = c.listObjectsV2Paginator(b -> b.bucket(bucket)).contents().stream().map(o -> o.key()).toList();
            for (String name : listed)
                c.getObject(b -> b.bucket(bucket).key(name), room(back, name));
            c.deleteObjects(b -> b.bucket(bucket).delete(d -> d.objects(listed.stream().map(n -> ObjectIdentifier.builder().key(n).build()).toList())));
            c.deleteBucket(b -> b.bucket(bucket));
        }
    }

    static void minio(URI endpoint, String bucket, Path files, Path back) throws Exception {
        MinioClient c = MinioClient.builder().endpoint(endpoint.toString()).credentials(System.getenv("AWS_ACCESS_KEY_ID"), System.getenv("AWS_SECRET_ACCESS_KEY")).build();
        c.makeBucket(MakeBucketArgs.builder().bucket(bucket).build());
        if (!c.bucketExists(BucketExistsArgs.builder().bucket(bucket).build()))
            throw new IOException("the bucket is not there");
        for (String name : names(files))
            c.uploadObject(UploadObjectArgs.builder().bucket(bucket).object(name).filename(files.resolve(name).toString()).build());
        String key = "b c+d&e";
        check(URI.create(c.getPresignedObjectUrl(GetPresignedObjectUrlArgs.builder().method(Method.GET).bucket(bucket).object(key).build())), files.resolve(key));
        for (var item : c.listObjects(ListObjectsArgs.builder().bucket(bucket).recursive(true).build())) {
            String name = item.get().objectName();
            c.downloadObject(DownloadObjectArgs.builder().bucket(bucket).object(name).filename(room(back, name).toString()).build());
            c.removeObject(RemoveObjectArgs.builder().bucket(bucket).object(name).build());
        }
        c.removeBucket(RemoveBucketArgs.builder().bucket(bucket).build());
    }

    /** S3A makes no buckets: the SDK does. */
    static void s3a(URI endpoint, String bucket, Path files, Path back) throws Exception {
        Configuration conf = new Configuration();
        conf.set("fs.s3a.endpoint", endpoint.toString());
        conf.set("fs.s3a.endpoint.region", "us-east-1");
        conf.set("fs.s3a.path.style.access", "true");
        conf.set("fs.s3a.connection.ssl.enabled", String.valueOf(endpoint.getScheme().equals("https")));
        conf.set("fs.s3a.access.key", System.getenv("AWS_ACCESS_KEY_ID"));
        conf.set("fs.s3a.secret.key", System.getenv("AWS_SECRET_ACCESS_KEY"));
        try (S3Client c = S3Client.builder().endpointOverride(endpoint).region(Region.US_EAST_1).forcePathStyle(true).build()) {
            c.createBucket(b -> b.bucket(bucket));
            try (FileSystem fs = FileSystem.newInstance(URI.create("s3a://" + bucket + "/"), conf)) {
                var root = new org.apache.hadoop.fs.Path("s3a://" + bucket + "/");
                var tree = new org.apache.hadoop.fs.Path(root, "t");
                FileUtil.copy(files.toFile(), fs, tree, false, conf);
                if (!fs.rename(tree, new org.apache.hadoop.fs.Path(root, "u")))
                    throw new IOException("rename failed");
                for (var found : fs.listStatus(new org.apache.hadoop.fs.Path(root, "u")))
                    FileUtil.copy(fs, found.getPath(), back.resolve(found.getPath().getName()).toFile(), false, conf);
                fs.delete(new org.apache.hadoop.fs.Path(root, "u"), true);
            }
            for (var o : c.listObjectsV2(b -> b.bucket(bucket)).contents())
                c.deleteObject(b -> b.bucket(bucket).key(o.key()));
            c.deleteBucket(b -> b.bucket(bucket));
        }
    }

    public static void main(String[] a) throws Exception {
        URI endpoint = URI.create(a[1]);
        Path files = Path.of(a[3]), back = Path.of(a[4]);
        switch (a[0]) {
            case "sdk" -> sdk(endpoint, a[2], files, back);
            case "minio" -> minio(endpoint, a[2], files, back);
            case "s3a" -> s3a(endpoint, a[2], files, back);
            default -> throw new IllegalArgumentException(a[0]);
        }
        System.exit(0); // threads of Hadoop stay
    }
}
