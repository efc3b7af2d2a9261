using System.Text.Json;
using Coordination.Cli.Certificates;

namespace Coordination.Cli.Applications;

/// <summary>The addresses in an application's folder before <c>app add</c> changes it, and the record of those that the tool generated.</summary>
internal sealed class StoredAddresses
{
    private readonly string _file;

    public StoredAddresses(ClientFiles files)
    {
        _file = Path.Combine(files.Folder, ".generated-servers");
        Recorded = AddressRecord.Parse(File.Exists(_file) ? CertificateFile.ReadText(_file) : null);

        // The user may have edited either file.
        string? settings = Read(files.Settings, "ConnectionStrings", "Coordination");
        Addresses = settings is not null && settings != Recorded.Generated ? settings : Read(files.Context, "server") ?? settings;
    }

    public string? Addresses { get; }

    public AddressRecord Recorded { get; }

    /// <summary>Call this after the files are written. They work without the record, so a failure is only a warning.</summary>
    public void Record(Invocation call, AddressChoice choice)
    {
        string written = choice.Servers.Hosts;
        if (Addresses is not null && Addresses != written)
            call.Output.Note($"The addresses changed from {Addresses} to {written}. Deploy the folder, and restart the application.");

        AddressRecord record = choice.IsUsers ? new(AddressOrigin.User) : new(AddressOrigin.Tool, written);
        try
        {
            if (record != Recorded)
                PrivateFile.Replace(_file, $"{record.Generated}\n");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            call.Output.Warning($"Cannot write {_file}. {e.Message.TrimEnd('.')}. Check the addresses after the next 'app add'.");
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
