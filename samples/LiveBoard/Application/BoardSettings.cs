namespace LiveBoard;

/// <summary>The <c>Board</c> configuration section. Each property is stored in a znode under <see cref="Root"/>.</summary>
internal sealed class BoardSettings
{
    public const string Root = "/liveboard/config";
    public const string MottoKey = "Board:Motto";

    public string Motto { get; set; } = "";
}
