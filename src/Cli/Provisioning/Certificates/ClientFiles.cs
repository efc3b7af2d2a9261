using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Coordination.Cli.Applications;
using Coordination.Recipes;

namespace Coordination.Cli.Certificates;

/// <summary>
/// The files beside a client's certificate. They refer to each other by name, so the folder works wherever it is copied. Settings that the
/// user has added to them stay.
/// </summary>
internal sealed class ClientFiles(EnsembleFolder ensemble, string certificate)
{
    private const string RootsName = "ca.pem";
    private const string Advice = "Make the folder writable, or pass --directory with another one.";

    private readonly Dictionary<string, string> _changed = new(StringComparer.Ordinal);

    /// <summary>The settings with which this client reaches the servers.</summary>
    public ConnectionContext Servers { get; init; } = ensemble.Servers;

    public string Certificate => certificate;

    public string Folder => Path.GetDirectoryName(certificate)!;

    public string Context => Path.Combine(Folder, "context.json");

    public string Settings => Path.Combine(Folder, "appsettings.Production.json");

    /// <summary>Composes the files of an application, or of a person if it is null. Nothing is written yet.</summary>
    /// <exception cref="CliException">A file must change, but cannot be written.</exception>
    public async Task PrepareAsync(RegisteredApplication? application)
    {
        bool hasCertificate = application?.Identities.Any(Identity.IsCertificate) ?? true;
        if (hasCertificate && Servers.Tls != true)
            throw CliException.Usage("A certificate needs TLS. Connect to the servers' secure port, or give an application another --identity.");

        ConnectionContext context = Servers with
        {
            Server = Servers.Server + application?.Root.Value,
            TlsCa = Servers.TlsCa is null ? null : RootsName,
            TlsCert = hasCertificate ? Path.GetFileName(certificate) : null,
        };

        // The client rejects some paths as a chroot.
        await ClientSettings.CreateClient(ClientSettings.ToOptions(new() { Server = context.Server })).DisposeAsync();
        Prepare(Context, ContextFile.Format(context));

        // Copy only the certificates, because the administrator's file may also contain a private key.
        if (Servers.TlsCa is { } roots)
            PrepareRoots(Path.Combine(Folder, RootsName), CertificateFile.ReadAll(roots).ExportCertificatePems() + "\n");
        if (application is null)
            return;

        var tls = new { Enabled = context.Tls, AuthoritiesFile = context.TlsCa, CertificateFile = context.TlsCert, ServerName = context.TlsServerName };
        var settings = new
        {
            ConnectionStrings = new { Coordination = context.Server },
            Coordination = new { Tls = tls, SharedServicesPath = ApplicationRegistry.ServicesPath, context.MaxRequestSize },
        };
        Prepare(Settings, JsonText.Format(settings, keepsNames: true));
    }

    public void Write()
    {
        // The user may be the one who puts the key here.
        KeyFile.Ignore(certificate);
        foreach ((string file, string text) in _changed)
            PrivateFile.Replace(file, text);
    }

    private static void Merge(JsonObject target, JsonElement source)
    {
        foreach (JsonProperty property in source.EnumerateObject())
        {
            if (property.Value.ValueKind == JsonValueKind.Object)
            {
                if (target[property.Name] is not JsonObject section)
                    target[property.Name] = section = new JsonObject(target.Options);
                Merge(section, property.Value);
            }
            else if (property.Value.ValueKind != JsonValueKind.Null)
            {
                target[property.Name] =
                    property.Value.ValueKind == JsonValueKind.Array ? JsonArray.Create(property.Value) : JsonValue.Create(property.Value);
            }
        }
    }

    private void Prepare(string file, string json)
    {
        using JsonDocument existing = InputFile.ParseJson(File.Exists(file) ? CertificateFile.ReadText(file) : "{}", file);
        if (existing.RootElement.ValueKind != JsonValueKind.Object)
            throw CliException.Usage($"{file} must contain a JSON object. Correct or delete it.");

        using var wanted = JsonDocument.Parse(json);
        var merged = new JsonObject(new JsonNodeOptions { PropertyNameCaseInsensitive = true });
        Merge(merged, existing.RootElement);
        string before = JsonText.Format(merged, isIndented: true);
        Merge(merged, wanted.RootElement);
        string after = JsonText.Format(merged, isIndented: true);
        if (after != before)
            Change(file, after + "\n");
    }

    private void PrepareRoots(string file, string pem)
    {
        if (!File.Exists(file) || !File.ReadAllBytes(file).AsSpan().SequenceEqual(Encoding.UTF8.GetBytes(pem)))
            Change(file, pem);
    }

    private void Change(string file, string text)
    {
        PrivateFile.RequireWritable(file, Advice);
        _changed[file] = text;
    }
}
