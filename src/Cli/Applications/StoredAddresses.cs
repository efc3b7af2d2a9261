using System.Text.Json;
using Coordination.Cli.Certificates;

namespace Coordination.Cli.Applications;

/// <summary>The addresses in an application's folder before <c>app add</c> changes it, and the record of those that the tool generated.</summary>
internal sealed class StoredAddresses
{
    private readonly string _record;

    public StoredAddresses(ClientFiles files)
    {
        _record = Path.Combine(files.Folder, ".generated-servers");
        Generated = File.Exists(_record) ? CertificateFile.ReadText(_record).Trim() : null;

        // The user may have edited either file.
        string? settings = Read(files.Settings, "ConnectionStrings", "Coordination");
        Addresses = settings is not null && settings != Generated ? settings : Read(files.Context, "server") ?? settings;
    }

    public string? Addresses { get; }

    /// <summary>The addresses that the tool last generated. It is empty if the user chose them, and null if the folder has no record.</summary>
    public string? Generated { get; }

    /// <summary>Call this after the files are written. They work without the record, so a failure is only a warning.</summary>
    public void Record(Invocation call, AddressChoice choice)
    {
        string written = choice.Servers.Hosts;
        if (Addresses is not null && Addresses != written)
            call.Output.Note($"The addresses changed from {Addresses} to {written}. Deploy the folder, and restart the application.");

        string generated = choice.IsUsers ? "" : written;
        try
        {
            if (generated != Generated)
                PrivateFile.Replace(_record, generated + "\n");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            call.Output.Warning($"Cannot write {_record}. {e.Message.TrimEnd('.')}. Check the addresses after the next 'app add'.");
        }
    }

    private static string? Read(string file, params string[] path)
    {
        using JsonDocument document = InputFile.ParseJson(File.Exists(file) ? CertificateFile.ReadText(file) : "{}", file);
        JsonElement value = path.Aggregate(document.RootElement, static (parent, name) => parent.ValueKind == JsonValueKind.Object
            ? parent.EnumerateObject().LastOrDefault(property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Value
            : default);
        return value.ValueKind == JsonValueKind.String && value.GetString()!.Split('/')[0].Trim() is [_, ..] hosts ? hosts : null;
    }
}
