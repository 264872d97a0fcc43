/* backend/environment.c: who a process is to the clouds, as it was told at its start. */
#include <stdlib.h>
#include <unistd.h>

#include "backend/common/common.h"
#include "backend/proxy.h"

static struct str variable(const char *name)
{
        const char *value = getenv(name);
        return value != NULL ? str_of(value) : STR("");
}

/* Proxies have their names in small letters since before there were any in capitals, and those count first. */
static struct str either(const char *small, const char *capital)
{
        return backend__first(variable(small), variable(capital));
}

static struct backend_azure azure(void)
{
        return (struct backend_azure){
                .connection = variable("AZURE_STORAGE_CONNECTION_STRING"),
                .account = variable("AZURE_STORAGE_ACCOUNT"),
                .key = variable("AZURE_STORAGE_KEY"),
                .sas = variable("AZURE_STORAGE_SAS_TOKEN"),
                .endpoint = backend__first(variable("AZURE_STORAGE_SERVICE_ENDPOINT"), variable("AIS_AZURE_URL")),
                .tenant = variable("AZURE_TENANT_ID"),
                .client = variable("AZURE_CLIENT_ID"),
                .secret = variable("AZURE_CLIENT_SECRET"),
                .token_file = variable("AZURE_FEDERATED_TOKEN_FILE"),
                .authority = variable("AZURE_AUTHORITY_HOST"),
                .metadata = variable("AZURE_POD_IDENTITY_AUTHORITY_HOST"),
        };
}

/* Google's tools keep what a person has logged in with in one place. */
static struct backend_gcp gcp(struct arena *a)
{
        struct str folder = variable("CLOUDSDK_CONFIG"), home = variable("HOME"), file = variable("GOOGLE_APPLICATION_CREDENTIALS");
        if (folder.n == 0 && home.n > 0)
                folder = str_printf(a, STR_FMT "/.config/gcloud", STR_ARG(home));
        if (file.n == 0 && folder.n > 0) {
                file = str_printf(a, STR_FMT "/application_default_credentials.json", STR_ARG(folder));
                if (file.p == NULL || access(file.p, R_OK) != 0)
                        file = STR("");
        }
        return (struct backend_gcp){
                .credentials = file,
                .project = backend__first(variable("GOOGLE_CLOUD_PROJECT"), variable("GCLOUD_PROJECT")),
                .endpoint = variable("CLOUDSDK_API_ENDPOINT_OVERRIDES_STORAGE"),
                .emulator = variable("STORAGE_EMULATOR_HOST"),
                .metadata = variable("GCE_METADATA_HOST"),
        };
}

static struct backend_oci oci(struct arena *a)
{
        struct str home = variable("HOME"), config = backend__first(variable("OCI_CLI_CONFIG_FILE"), variable("OCI_CONFIG_FILE"));
        if (config.n == 0 && home.n > 0) {
                config = str_printf(a, STR_FMT "/.oci/config", STR_ARG(home));
                if (config.p == NULL || access(config.p, R_OK) != 0)
                        config = STR("");
        }
        /* The second names are the wire's. */
        return (struct backend_oci){
                .config = config,
                .home = home,
                .profile = variable("OCI_CLI_PROFILE"),
                .user = backend__first(variable("OCI_CLI_USER"), variable("OCI_USER_OCID")),
                .tenancy = backend__first(variable("OCI_CLI_TENANCY"), variable("OCI_TENANCY_OCID")),
                .fingerprint = backend__first(variable("OCI_CLI_FINGERPRINT"), variable("OCI_FINGERPRINT")),
                .key = backend__first(variable("OCI_CLI_KEY_CONTENT"), variable("OCI_PRIVATE_KEY")),
                .key_file = variable("OCI_CLI_KEY_FILE"),
                .region = backend__first(variable("OCI_CLI_REGION"), backend__first(variable("OCI_REGION"), variable("OCI_RESOURCE_PRINCIPAL_REGION"))),
                .endpoint = variable("OCI_CLI_ENDPOINT"),
                .compartment = variable("OCI_COMPARTMENT_OCID"),
                .metadata = variable("OCI_METADATA_BASE_URL"),
                .federation = variable("OCI_SDK_AUTH_CLIENT_REGION_URL"),
                .auth = variable("OCI_CLI_AUTH"),
                .session = variable("OCI_RESOURCE_PRINCIPAL_RPST"),
                .session_key = variable("OCI_RESOURCE_PRINCIPAL_PRIVATE_PEM"),
                .pod_host = variable("KUBERNETES_SERVICE_HOST"),
                .pod_ca = variable("OCI_KUBERNETES_SERVICE_ACCOUNT_CERT_PATH"),
                .pod_token = variable("OCI_KUBERNETES_SERVICE_ACCOUNT_TOKEN_PATH"),
        };
}

/* A file of AWS's tools, by its variable or in the home directory. */
static struct str file_of(struct arena *a, const char *name, const char *usual)
{
        struct str named = variable(name), home = variable("HOME");
        return named.n > 0 || home.n == 0 ? named : str_printf(a, STR_FMT "/.aws/%s", STR_ARG(home), usual);
}

/* ECS and Fargate set a path at the fixed address of their agent; it comes before a full URL, as in AWS's SDKs. */
static struct str container_url(struct arena *a)
{
        struct str path = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
        if (path.n == 0)
                return variable("AWS_CONTAINER_CREDENTIALS_FULL_URI");
        return str_printf(a, "http://169.254.170.2%s" STR_FMT, path.p[0] == '/' ? "" : "/", STR_ARG(path));
}

void backend_environment(struct arena *a, struct backend_options *ret)
{
        *ret = (struct backend_options){
                .access_key = variable("AWS_ACCESS_KEY_ID"),
                .secret_key = variable("AWS_SECRET_ACCESS_KEY"),
                .session_token = variable("AWS_SESSION_TOKEN"),
                .profile = variable("AWS_PROFILE"),
                .region = backend__first(variable("AWS_REGION"), variable("AWS_DEFAULT_REGION")),
                .endpoint = backend__first(variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL")),
                .credentials = file_of(a, "AWS_SHARED_CREDENTIALS_FILE", "credentials"),
                .config = file_of(a, "AWS_CONFIG_FILE", "config"),
                .role = variable("AWS_ROLE_ARN"),
                .token_file = variable("AWS_WEB_IDENTITY_TOKEN_FILE"),
                .session_name = variable("AWS_ROLE_SESSION_NAME"),
                .container_url = container_url(a),
                .container_token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
                .container_token_file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
                .sso = variable("AWS_ENDPOINT_URL_SSO"),
                .sso_oidc = variable("AWS_ENDPOINT_URL_SSO_OIDC"),
                .sso_cache = str_printf(a, STR_FMT "/.aws/sso/cache", STR_ARG(variable("HOME"))),
                .sts = variable("AWS_ENDPOINT_URL_STS"),
                .any_service = variable("AWS_ENDPOINT_URL"),
                .metadata = variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"),
                .ca = backend__first(variable("ORLOP_CLOUD_CA"), variable("AWS_CA_BUNDLE")),
                .machine = variable("ORLOP_CLOUD_IDENTITY"),
                .http_proxy = either("http_proxy", "HTTP_PROXY"),
                .https_proxy = either("https_proxy", "HTTPS_PROXY"),
                .no_proxy = either("no_proxy", "NO_PROXY"),
                .azure = azure(),
                .gcp = gcp(a),
                .oci = oci(a),
                .hub = variable("HF_ENDPOINT"),
                .hub_token = variable("HF_TOKEN"),
        };
        ret->endpoint = backend__first(ret->endpoint, variable("S3_ENDPOINT")); /* the wire's */
}

struct err *backend_environment_https_proxy(struct arena *a, struct http_proxies *ret)
{
        struct str https = either("https_proxy", "HTTPS_PROXY"), none = either("no_proxy", "NO_PROXY");
        struct http_proxies p;
        *ret = (struct http_proxies){ .none = STR("") };
        if (https.n == 0)
                return NULL;
        https = str_arena(a, https);
        none = none.n > 0 ? str_arena(a, none) : STR("");
        if (https.p == NULL || none.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(http_proxies_read(a, STR(""), https, none, &p));
        *ret = p;
        return NULL;
}
