using System.Security.Cryptography;
using Coordination.Cli.Certificates;

namespace Coordination.Cli.Servers;

/// <summary>
/// The files of a secure ensemble for the Helm chart. The values contain no secret. A kustomization builds the Secrets from the files that
/// <c>cert</c> and <c>authority</c> maintain, so there is no second copy of a key that could become outdated.
/// </summary>
internal static class ChartFiles
{
    public const string Values = "values.yaml";

    /// <summary>The pods of a StatefulSet mount the same Secrets, so they share one folder and one certificate.</summary>
    public const string MemberFolder = "member-all";

    /// <summary>Without <c>--server-side</c>, kubectl would copy the keys into an annotation.</summary>
    public const string ApplyCommand = "kubectl apply --server-side -k";

    private const string BackupFolder = "backup/cronjob";

    // No pod has the id 0, and no application can get a member's subject.
    private const string MemberSubject = "CN=member-0";

    public static Dictionary<string, string> Compose(ChartPlan plan, CertificateAuthority members, CertificateAuthority clients)
    {
        var context = new ConnectionContext { Server = plan.ConnectionString, Admin = plan.AdminUrls, TlsCa = "ca.pem", TlsServerName = plan.ServiceHost };
        return new(StringComparer.Ordinal)
        {
            [EnsembleFiles.Context] = ContextFile.Format(context with { TlsCert = "admin.pem" }),
            [Values] = ValuesOf(plan),
            ["kustomization.yaml"] = KustomizationOf(plan),
            [$"{MemberFolder}/.gitignore"] = KeyFile.Patterns("member.pem", "secret"),
            [$"{MemberFolder}/member.pem"] = members.Issue(MemberSubject, plan.CertificateHosts),
            [$"{MemberFolder}/{TrustFile.Members}"] = members.RootPem,
            [$"{MemberFolder}/{TrustFile.Clients}"] = clients.RootPem + members.RootPem,
            [$"{MemberFolder}/secret"] = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)) + "\n",
            [$"{BackupFolder}/.gitignore"] = KeyFile.Patterns("cronjob.pem"),
            [$"{BackupFolder}/cronjob.pem"] = members.IssueForBackups(new($"CN={BackupFolder}")),
            [$"{BackupFolder}/ca.pem"] = members.RootPem,
            [$"{BackupFolder}/{EnsembleFiles.Context}"] = ContextFile.Format(context with { TlsCert = "cronjob.pem" }),
        };
    }

    /// <summary>Whether a Secret contains a certificate file, given its path in the ensemble's folder.</summary>
    public static bool IsInSecret(string path) => Path.GetDirectoryName(path)?.Replace('\\', '/') is MemberFolder or BackupFolder;

    private static string ValuesOf(ChartPlan plan) => $"""
        # Values for the Helm release {plan.Release} in the namespace {plan.Namespace}. This file contains no secret.
        {(plan.Replicas == 1 ? "# When you add voters, raise replicas here too.\nreplicas: 1\n" : "")}clusterDomain: "{plan.ClusterDomain}"
        tls:
          issuedFor: "{plan.PodWildcard}"
          combinedPem: true
          client:
            enabled: true
            existingSecret: {plan.Name}-members
            trustBundle:
              existingSecret: {plan.Name}-members
              key: clients-ca.crt
          members:
            enabled: true
            existingSecret: {plan.Name}-members
          admin:
            enabled: true
        superuser:
          subject: {EnsembleFiles.Administrator}
        sessionSecret:
          existingSecret: {plan.Name}-members
        inheritAcls: true
        enforceQuota: true
        upgradeCheck:
          enabled: true
        # To take backups, also set enabled and existingClaim.
        backup:
          existingSecret: {plan.Name}-backup
        config:
          enforce.auth.enabled: true
          enforce.auth.schemes: x509
          admin.rateLimiterIntervalInMS: 0

        """;

    private static string KustomizationOf(ChartPlan plan)
    {
        string type = $"coordination/ensemble-{RandomNumberGenerator.GetHexString(16, lowercase: true)}";
        return $"""
            # Builds the Secrets from the files in this folder. After a renewal, run: {ApplyCommand} FOLDER
            # A Secret's type cannot change, so Kubernetes refuses to replace these Secrets with those of another ensemble.
            apiVersion: kustomize.config.k8s.io/v1beta1
            kind: Kustomization
            namespace: "{plan.Namespace}"
            generatorOptions:
              disableNameSuffixHash: true
            secretGenerator:
              - name: {plan.Name}-members
                type: {type}
                files:
                  - tls-combined.pem={MemberFolder}/member.pem
                  - ca.crt={MemberFolder}/{TrustFile.Members}
                  - clients-ca.crt={MemberFolder}/{TrustFile.Clients}
                  - secret={MemberFolder}/secret
              - name: {plan.Name}-backup
                type: {type}
                files:
                  - tls-combined.pem={BackupFolder}/cronjob.pem
                  - ca.crt={BackupFolder}/ca.pem

            """;
    }
}
